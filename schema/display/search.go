package display

import "strings"

// This file recovers the messages from a finished English text.
//
// That is needed because messages travel as plain strings, in errors, findings and logs, and callers join them and
// put names in front. So the text that is printed is often no key of the phrasebook, although its parts are.
// For example, a program makes two messages, and prints them for the host m1, with an error of the system:
//
//	Message("%s is missing", "ca.crt")
//	Message("%s is full; free some space", "/var")
//
//	m1: ca.crt is missing; /var is full; free some space; exit status 1
//
// The search cuts the text at each "; " into four clauses. It looks up all four together, then the first three, and
// so on, because a message may have a semicolon of its own. It also tries each candidate without the names in front
// of it, here "m1: ". After a match, it begins again with the remaining clauses. That gives three parts:
//
//	m1: ca.crt is missing            The name stays, and the rest is the first message.
//	/var is full; free some space    These two clauses are the second message.
//	exit status 1                    This is not in the phrasebook, and stays as it is.
//
// [translator.message] translates each message, if the catalog has its format. It searches the arguments in the same
// way, because they may be messages too. Only exact texts match, so a sentence that merely looks like ours stays.

// These limit the search for messages, because a text may come from a host, and may have any length.
const (
	maxClauses  = 40 // A text with more clauses stays in English.
	maxSubjects = 8  // The search for a message ends after so many names, such as those of a host and a file.
)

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
		if p, begins := t.phrases.beginsLine(clauses[0]); begins && out.Len() > 0 {
			t.onUse(p)
			t.phrases.beginLineWith(translation)
		}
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
		var subject string
		subject, rest, _ = strings.Cut(rest, subjectSeparator)
		if strings.Contains(subject, messageSeparator) { // It is no name, but has messages of its own.
			break
		}
	}
	return "", false
}
