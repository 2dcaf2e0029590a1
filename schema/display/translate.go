package display

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// This file finds the messages in an English text, and translates them. phrasebook.go has the overview.

// Text translates what [Message] and [Errorf] have returned, and constant texts that have a
// translation. Messages may be joined by "; ", and follow what they are about: "m1: ". Any other
// text stays as it is.
//
// Only code that prints may call Text. What is logged, stored or compared must stay in English.
func (l Language) Text(english string) string {
	if l == English {
		return english
	}
	if translation := translateConstant(english); translation != "" {
		return translation
	}
	return translator{phrases: knownPhrases, onUse: func(Phrase) {}}.text(english)
}

// translateConstant returns the translation of a text without arguments, or "". Such a text is its own format,
// so it does not have to be in the phrasebook.
func translateConstant(english string) string {
	if strings.Contains(english, "%") {
		return ""
	}
	return koreanMessages()[english]
}

// These limit the search for messages, because a text may come from a host, and may have any length.
const (
	maxClauses  = 40 // A text with more clauses stays in English.
	maxSubjects = 8  // The search for a message ends after so many names, such as those of a host and a file.
)

// translator translates into Korean, and completes commands.
type translator struct {
	phrases *phrasebook  // The messages are looked up here.
	onUse   func(Phrase) // It is called with each phrase that the translation needs.

	// These are set by [Language.Completed].
	keepsEnglish bool
	typed        string
	withFlags    func(arguments string) string
}

// text translates all messages in a text. The parts between its semicolons are called clauses here. A clause may
// be a message, a part of a message, or a text of somebody else.
func (t translator) text(english string) string {
	clauses := strings.Split(english, messageSeparator)
	if len(clauses) > maxClauses {
		return english
	}
	var out strings.Builder
	for len(clauses) > 0 {
		translation, count := t.firstMessage(clauses)
		stayedEnglish := t.keepsEnglish || translation == strings.Join(clauses[:count], messageSeparator)
		clauses = clauses[count:]

		out.WriteString(translation)
		switch {
		case len(clauses) == 0: // Nothing follows.
		case stayedEnglish:
			out.WriteString(messageSeparator)
		default:
			out.WriteString(". ") // A Korean message is a sentence of its own.
		}
	}
	return out.String()
}

// firstMessage translates the longest message with which the clauses begin, and returns how many of them it
// covers. If they begin with no message, it returns the first clause as it is.
func (t translator) firstMessage(clauses []string) (translation string, count int) {
	for count = len(clauses); count > 0; count-- {
		if translation, found := t.messageAfterSubjects(strings.Join(clauses[:count], messageSeparator)); found {
			return translation, count
		}
	}
	return clauses[0], 1
}

// messageAfterSubjects translates a message that may follow the names of what it is about, as in
// "m1: admin.conf: the key is missing". The names and any indentation stay as they are.
func (t translator) messageAfterSubjects(english string) (translation string, found bool) {
	rest := strings.TrimLeft(english, " ")
	if rest != english { // The spaces may belong to the message itself.
		if translation, found = t.message(english); found {
			return translation, true
		}
	}
	for range maxSubjects {
		if !strings.Contains(rest, " ") { // A single word is taken for a name, even if a message has the same text.
			break
		}
		if translation, found = t.message(rest); found {
			subjects := strings.TrimSuffix(english, rest)
			return subjects + translation, true
		}
		_, rest, _ = strings.Cut(rest, subjectSeparator)
	}
	return "", false
}

// message translates a text that is exactly one message.
func (t translator) message(english string) (translation string, found bool) {
	// The texts of errors.New and of the shipped playbooks are not in the phrasebook. One that has both a
	// problem and its advice is too specific to be a user's by chance, so the catalog alone may decide.
	if translation = translateConstant(english); translation != "" && strings.Contains(english, messageSeparator) {
		return t.constant(english, translation), true
	}
	p, known := t.phrases.find(english)
	if !known {
		return "", false
	}
	if p.format() == verbatimFormat || p.format() == finalCommandFormat { // It counts as found, so that nobody searches its parts.
		t.onUse(p)
		return english, true
	}
	if p.format() == commandFormat {
		t.onUse(p)
		return t.phrases.addCommand(cmp.Or(t.typed, "certbook") + " " + p.arguments()[0]), true
	}
	koreanFormat := koreanMessages()[p.format()]
	if koreanFormat == "" {
		return "", false
	}
	t.onUse(p)
	if t.keepsEnglish {
		return t.completing(p.format(), func(format string) string { return t.inEnglish(format, p.arguments()) }), true
	}
	return t.completing(koreanFormat, func(format string) string { return fmt.Sprintf(format, t.arguments(p)...) }), true
}

// constant returns a message without arguments, given its translation.
func (t translator) constant(english, translation string) string {
	if t.keepsEnglish {
		translation = english
	}
	return t.completing(translation, func(text string) string { return text })
}

// inEnglish puts the texts of a phrase into its English format. They may be messages with commands, too.
func (t translator) inEnglish(format string, arguments []string) string {
	p := Phrase{format}
	for _, argument := range arguments {
		p = append(p, t.text(argument))
	}
	text, _ := p.english() // The phrasebook has only phrases that fit their format.
	return text
}

// arguments translates the arguments of a phrase, because they may be messages too. A phrase has a text for each
// verb; the result has one for each argument of the original call, which is how a Korean format numbers them.
//
// A format can use an argument twice, as in "%q is stopped; run 'systemctl start %[1]s'". The last text is
// taken then, because that is often the one in a command, which must stay correct.
func (t translator) arguments(p Phrase) []any {
	var args []any
	number := 0 // Arguments are numbered from 1, as in package fmt.
	for i, match := range verb().FindAllStringSubmatch(p.format(), -1) {
		number++
		if explicit := match[1]; explicit != "" {
			number, _ = strconv.Atoi(explicit)
		}
		for len(args) < number {
			args = append(args, nil)
		}
		args[number-1] = t.text(p.arguments()[i])
	}
	return args
}
