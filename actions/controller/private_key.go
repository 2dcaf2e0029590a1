package controller

import (
	"encoding/base64"
	"slices"

	"certbook/schema/lazy"
)

var (
	// pemKey matches the first line of a private key, its headers, and the beginning of its data.
	// The lines may be indented, or be part of a quoted string.
	pemKey = lazy.Regexp(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z0-9 ]*-----(?:\s|\\[rn]|[A-Z][A-Za-z-]+: [^\n\\]*)*[A-Za-z0-9+/]{20}`)

	// encodedPEM matches the base64 of a text that begins with -----BEGIN.
	encodedPEM = lazy.Regexp(`LS0tLS1CRUdJTi[A-Za-z0-9+/\r\n]*`)
)

// HasPrivateKey reports whether a text has a private key in PEM, or the base64 of one. A mention of its first line is none.
func HasPrivateKey(text []byte) bool {
	return pemKey().Match(text) || slices.ContainsFunc(encodedPEM().FindAll(text, -1), func(encoded []byte) bool {
		decoded, _ := base64.RawStdEncoding.AppendDecode(nil, encoded) // The part before an error is enough.
		return pemKey().Match(decoded)
	})
}
