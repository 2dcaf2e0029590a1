package display

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"certbook/schema/lazy"
)

// Message is [fmt.Sprintf] for a text that is kept and logged in English, such as a finding.
// [Language.Text] translates it when it is printed.
func Message(format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	note(text, format, args)
	return text
}

// Errorf is [fmt.Errorf] for an error whose text is a [Message].
func Errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	note(err.Error(), format, args)
	return err
}

// Verbatim returns a text of a user or of another program. No part of it is translated, even if it
// is the same as a message.
func Verbatim(text string) string {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if _, known := made.find(line); !known && strings.ContainsAny(line, ":;") {
			made.add(Phrase{verbatim, line})
		}
	}
	return text
}

// verbatim is the format of such a text.
const verbatim = "%s"

// Phrase is what a message was made of: its format, and then the text in the place of each verb.
type Phrase []string

// verb matches a verb of a format.
var verb = lazy.Regexp(`%(?:\[(\d+)\])?[-+#0-9.]*[a-z]`)

// english returns the message. ok is false if the texts do not fit the format.
func (p Phrase) english() (text string, ok bool) {
	if len(p) == 0 || !strings.Contains(p[0], "%") {
		return strings.Join(p, ""), len(p) == 1
	}
	parts := verb().Split(p[0], -1)
	if len(parts) != len(p) {
		return "", false
	}
	for i := 1; i < len(p); i++ {
		parts[i] = p[i] + parts[i]
	}
	return strings.Join(parts, ""), true
}

// Phrases returns what is needed to translate texts in another process: see [Learn].
func Phrases(texts ...string) []Phrase {
	var list []Phrase
	for _, text := range texts {
		t := translator{used: func(p Phrase) {
			if !slices.ContainsFunc(list, func(other Phrase) bool { return slices.Equal(p, other) }) {
				list = append(list, p)
			}
		}}
		t.text(text)
	}
	return list
}

// Learn makes the messages of stored phrases known, as if this process had made them.
func Learn(phrases []Phrase) {
	for _, p := range phrases {
		made.add(p)
	}
}

// note records what a text was made of. Advice on a line of its own is a message of its own.
func note(text, format string, args []any) {
	if p, known := made.find(text); known && p[0] == format {
		return
	}
	var texts []string
	watched := make([]any, len(args))
	for i, arg := range args {
		watched[i] = argument{arg, &texts}
	}
	_ = fmt.Sprintf(strings.ReplaceAll(format, "%w", "%v"), watched...)
	for line := range strings.SplitSeq(strings.TrimPrefix(format, "; "), "\nnext: ") {
		n := min(strings.Count(line, "%"), len(texts))
		made.add(append(Phrase{line}, texts[:n]...))
		texts = texts[n:]
	}
}

// argument adds its text to a list whenever it is formatted.
type argument struct {
	value any
	texts *[]string
}

// Format implements fmt.Formatter.
func (a argument) Format(f fmt.State, verb rune) {
	*a.texts = append(*a.texts, fmt.Sprintf(fmt.FormatString(f, verb), a.value))
}

// made has the phrases of this process.
var made = phrasebook{constant: map[string]Phrase{}, recent: map[string]Phrase{}}

// phrasebook finds phrases by their messages. It forgets old ones with arguments, which then stay in
// English, so that a program can run for ever.
type phrasebook struct {
	mu                      sync.Mutex
	constant, recent, older map[string]Phrase
	size                    int // of recent, in bytes
}

// Limits of a phrasebook, in bytes.
const (
	longestMessage = 16 << 10
	mostRecent     = 4 << 20
	entrySize      = 100
)

func (b *phrasebook) add(p Phrase) {
	text, ok := p.english()
	if !ok || len(text) > longestMessage {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(p) == 1 { // it may be made only once, for a variable
		b.constant[text] = p
		return
	}
	b.keep(text, p)
}

func (b *phrasebook) keep(text string, p Phrase) {
	if b.size += len(text) + entrySize; b.size > mostRecent {
		b.older, b.recent, b.size = b.recent, map[string]Phrase{}, 0
	}
	b.recent[text] = p
}

func (b *phrasebook) find(text string) (p Phrase, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p, known = b.constant[text]; known {
		return p, true
	}
	if p, known = b.recent[text]; known {
		return p, true
	}
	if p, known = b.older[text]; known {
		b.keep(text, p)
	}
	return p, known
}
