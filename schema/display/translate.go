package display

import (
	"fmt"
	"strconv"
	"strings"
)

// This file translates one message. search.go finds the messages in a longer text, and commands.go completes the
// commands in them. phrasebook.go has the overview.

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

// translator makes the messages in a text again from their phrases: in Korean, with completed commands, or both.
type translator struct {
	phrases *phrasebook  // The messages are looked up here.
	onUse   func(Phrase) // It is called with each phrase that the translation needs.

	keepsEnglish bool // Nothing is translated.
	summarizes   bool // A message that has a summary is replaced by it.

	// Only [Language.Completed] sets these.
	typed     string                        // The reader starts Certbook with this, such as "sudo certbook".
	withFlags func(arguments string) string // It adds the reader's flags to the arguments of a command.
}

// message translates a text that is exactly one message.
func (t translator) message(english string) (translation string, found bool) {
	if t.summarizes {
		if summary, found := t.phrases.summaryOf(english); found {
			return summary, true
		}
	}
	// The texts of errors.New and of the shipped playbooks are not in the phrasebook. One that has both a
	// problem and its advice is too specific to be a user's by chance, so the catalog alone may decide.
	translation = translateConstant(english)
	if translation != "" && strings.Contains(english, messageSeparator) {
		return t.constant(english, translation), true
	}
	p, known := t.phrases.find(english)
	if !known {
		return "", false
	}
	switch p.format() {
	case verbatimFormat, finalCommandFormat: // It counts as found, so that nobody searches its parts.
		t.onUse(p)
		return english, true
	case commandFormat:
		t.onUse(p)
		return t.commandAsTyped(p), true
	}
	koreanFormat := koreanMessages()[p.format()]
	if koreanFormat == "" && !strings.Contains(english, program) { // Otherwise its commands are still completed.
		return "", false
	}
	t.onUse(p)
	if t.keepsEnglish || koreanFormat == "" {
		return t.completedInEnglish(p), true
	}
	fill := func(format string) string { return fmt.Sprintf(format, t.arguments(p)...) }
	return t.completing(koreanFormat, fill), true
}

// constant returns a message without arguments, given its translation.
func (t translator) constant(english, translation string) string {
	if t.keepsEnglish {
		translation = english
	}
	return t.completing(translation, func(text string) string { return text })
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
