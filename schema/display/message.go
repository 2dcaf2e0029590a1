package display

import (
	"fmt"
	"strings"
)

// This file makes messages, and records them in the phrasebook. phrasebook.go says why.

const (
	// messageSeparator joins messages within a line, as in "m1 is down; start it".
	messageSeparator = "; "

	// subjectSeparator follows the name of what a message is about, as in "m1: the disk is full".
	subjectSeparator = ": "

	// verbatimFormat is the format of the phrases that [Verbatim] records.
	verbatimFormat = "%s"
)

// Message is [fmt.Sprintf] for a text that is kept and logged in English, such as a finding.
// [Language.Text] translates it when it is printed.
func Message(format string, args ...any) string {
	text := fmt.Sprintf(format, args...)
	knownPhrases.record(text, format, args)
	return text
}

// Errorf is [fmt.Errorf] for an error whose text is a [Message].
func Errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	knownPhrases.record(err.Error(), format, args)
	return err
}

// Verbatim returns a text of a user or of another program, and keeps [Language.Text] from searching its lines
// for messages. Only a line that is a known message as a whole is still translated.
func Verbatim(text string) string {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		// The translator only takes a line apart at its separators, so a line without them needs no protection.
		mayHaveSeparator := strings.ContainsAny(line, ":;")
		_, known := knownPhrases.find(line)
		if mayHaveSeparator && !known {
			knownPhrases.add(Phrase{verbatimFormat, line})
		}
	}
	return text
}

// record adds the format and the arguments of a text to the phrasebook. It records them in the pieces that will
// be looked up later.
func (b *phrasebook) record(text, format string, args []any) {
	if p, known := b.find(text); known && p.format() == format {
		return
	}
	arguments := formatArguments(format, args)

	// A format such as "; use --force" is made to be appended to another message. The translator splits
	// the result at the separator, and looks up "use --force".
	format = strings.TrimPrefix(format, messageSeparator)

	if isOnlyArgument := format == "%w"; !isOnlyArgument { // That has a phrase of its own.
		b.add(append(Phrase{format}, arguments...))
	}
}

// formatArguments returns the text that each verb of a format produces. It lets package fmt do the work, so that
// flags and numbered arguments have the same effect as in the message.
func formatArguments(format string, args []any) []string {
	var texts []string
	recorders := make([]any, len(args))
	for i, arg := range args {
		recorders[i] = argumentRecorder{value: arg, texts: &texts}
	}
	_ = fmt.Sprintf(strings.ReplaceAll(format, "%w", "%v"), recorders...) // Only fmt.Errorf knows %w.
	return texts
}

// argumentRecorder stands in for an argument, and appends its text to a list whenever it is formatted.
type argumentRecorder struct {
	value any
	texts *[]string
}

// Format implements fmt.Formatter.
func (a argumentRecorder) Format(f fmt.State, verb rune) {
	*a.texts = append(*a.texts, fmt.Sprintf(fmt.FormatString(f, verb), a.value))
}
