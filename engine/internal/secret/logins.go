package secret

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strings"

	"certbook/schema/lazy"
)

// This file hides the variables that are passwords because of their use. A server may repeat only a part of one.

var (
	// afterScheme captures the rest of a header's value, such as Bearer TOKEN.
	afterScheme = lazy.Regexp(`^[A-Za-z]+ +(\S{8,})$`)

	// tokenInURL matches a part of a path or a query that is too irregular for a name.
	tokenInURL = lazy.Regexp(`[A-Za-z\d]{16}|^[\w.:~-]*(?:[A-Z][A-Za-z\d]{7}|[A-Za-z\d]{7}[A-Z])|^[\da-f-]{32,}$`)

	printableLogin = lazy.Regexp(`^[\pL\d[:punct:] ]*:[\pL\d[:punct:] ]*$`)
)

// AddLogins adds those of some passwords that the value of a variable has. The others belong to values that are overridden.
func (s *Set) AddLogins(name string, value any, logins []string) {
	for _, text := range textsOf(value) {
		for _, login := range logins {
			if text != login && !strings.HasSuffix(text, " "+login) && !strings.HasSuffix(text, ":"+login) {
				continue
			}
			for _, part := range secretPartsOf(login) {
				// Logs count the passwords of each source, so these have a source of their own.
				s.addPassword(&s.passwords, password{text: part, source: "logins." + name})
			}
		}
	}
}

// secretPartsOf returns a header's value, a login or the URL of a webhook, and those of its parts that give it away.
func secretPartsOf(text string) []string {
	parts := []string{text}
	if address, err := url.Parse(text); err == nil && address.Host != "" {
		words := strings.FieldsFunc(address.RequestURI(), func(c rune) bool { return strings.ContainsRune("/?&=", c) })
		return append(parts, slices.DeleteFunc(words, func(word string) bool { return !tokenInURL().MatchString(word) })...)
	}
	if match := afterScheme().FindStringSubmatch(text); match != nil {
		text = match[1]
		parts = append(parts, text)
	}
	if plain, err := base64.StdEncoding.DecodeString(text); err == nil && printableLogin().Match(plain) {
		text = string(plain)
		parts = append(parts, text)
	}
	if plain, err := url.PathUnescape(text); err == nil { // The password of a URL is written with escapes.
		parts = append(parts, plain)
	}
	user, password, _ := strings.Cut(text, ":")
	if isToken := len(user) >= 20 && tokenInURL().MatchString(user); isToken {
		parts = append(parts, user)
	}
	if isCommonWord := password == user || password == "secret"; isCommonWord { // The examples have that word as a default.
		return parts
	}
	return append(parts, password)
}
