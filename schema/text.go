package schema

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// PlainText returns the text of a file as UTF-8 with Unix line ends and without a byte order
// mark, however an editor or a shell has saved it. Lines and columns stay those that an editor
// shows. Bytes that are not valid in the file's encoding are kept, for the caller to report.
func PlainText(data []byte) []byte {
	text, _ := decodeText(data)
	return text
}

// InFormOf is the reverse of [PlainText]: it gives a plain text the encoding, the byte order mark
// and the line ends that an original file has.
func InFormOf(original, text []byte) ([]byte, error) {
	_, form := decodeText(original)
	return form.encode(text)
}

// textForm is how a text was saved.
type textForm struct {
	wide    encoding.Encoding // UTF-16; nil for UTF-8
	marked  bool              // with a byte order mark
	lineEnd string            // "" for that of Unix
}

const byteOrderMark = "\ufeff"

// decodeText returns the PlainText of data, and the form in which it was saved.
func decodeText(data []byte) ([]byte, textForm) {
	form := textForm{wide: utf16Of(data)}
	if form.wide != nil {
		text, err := form.wide.NewDecoder().Bytes(data)
		if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
			return data, textForm{}
		}
		data = text
	}
	form.marked = bytes.HasPrefix(data, []byte(byteOrderMark))
	data = bytes.TrimLeft(data, byteOrderMark)
	switch {
	case bytes.Contains(data, []byte("\r\n")):
		form.lineEnd = "\r\n"
		data = bytes.TrimSuffix(data, []byte("\r"))
	case bytes.Contains(data, []byte("\r")) && !bytes.Contains(data, []byte("\n")):
		form.lineEnd = "\r" // Among other line ends it is refused, because it could hide a line from a reader.
	default:
		return data, form
	}
	return bytes.ReplaceAll(data, []byte(form.lineEnd), []byte("\n")), form
}

// utf16Of returns the kind of UTF-16 that data begins with, or nil. Without a byte order mark, the
// first two characters must be Latin.
func utf16Of(data []byte) encoding.Encoding {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")), beginsWithLatin(data, binary.LittleEndian):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(data, []byte("\xfe\xff")), beginsWithLatin(data, binary.BigEndian):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}

// beginsWithLatin reports whether data begins with two characters of Latin-1, if it is read as UTF-16.
func beginsWithLatin(data []byte, order binary.ByteOrder) bool {
	isLatin := func(unit uint16) bool { return unit != 0 && unit <= 0xff }
	return len(data) >= 4 && isLatin(order.Uint16(data)) && isLatin(order.Uint16(data[2:]))
}

// encode is the reverse of decodeText.
func (f textForm) encode(text []byte) ([]byte, error) {
	if f.lineEnd != "" {
		text = bytes.ReplaceAll(text, []byte("\n"), []byte(f.lineEnd))
	}
	if f.marked {
		text = append([]byte(byteOrderMark), text...)
	}
	if f.wide != nil {
		return f.wide.NewEncoder().Bytes(text)
	}
	return text, nil
}

// decode replaces the data with its PlainText, to which positions and the hash then refer. Data
// over the limit is left for checkEncoding to refuse: it may have been cut off.
func (s *Source) decode() {
	if s.form != (textForm{}) || len(s.Data) > MaxDocument {
		return
	}
	if text, form := decodeText(s.Data); form != (textForm{}) {
		s.Data, s.form = text, form
	}
}
