package notify

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"unicode"

	"certbook/engine/internal/secret"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// A server that refuses a message often says why, but it may also repeat the request with its secrets.

// maxExcerpt is how many characters of an answer an error shows.
const maxExcerpt = 200

// excerpt returns the start of a webhook's answer in one line, without secrets.
func (c *Channel) excerpt(answer string) string {
	secrets := c.secrets()
	answer = secrets.maskShort(secrets.maskLong(answer))
	return display.Short(strings.Join(strings.Fields(answer), " "), maxExcerpt)
}

// channelSecrets has the texts that no error of a channel may show, each with whether it counts inside a word too.
type channelSecrets map[string]bool

// secrets returns the webhook's signing secret, the values of its headers and its body, and all of its URL but the scheme
// and the host. A server may repeat only a part of one, such as a token without the word Bearer, so the parts count too.
func (c *Channel) secrets() channelSecrets {
	address, _ := url.Parse(c.Webhook.Value) // Parse has checked it.
	password, _ := address.User.Password()
	values := []string{c.Secret.Value, address.User.Username(), password, address.Path, address.EscapedPath()}
	for _, value := range c.Headers {
		values = append(values, value.Value)
	}
	secrets := channelSecrets{}
	if c.Body.Node != nil {
		secrets.addBody(c.Body.Plain())
	}
	secrets[address.RawQuery] = true
	for parameter := range strings.SplitSeq(address.RawQuery, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		value = cmp.Or(strings.Trim(value, "="), name) // A name such as token is no secret, unless it stands alone.
		plain, _ := url.QueryUnescape(value)
		values = append(values, value, plain)
	}
	for _, value := range values {
		secrets[value] = true
		for part := range strings.FieldsFuncSeq(value, separatesParts) {
			secrets[part] = true
		}
	}
	return secrets
}

// field matches what a body takes from the message.
var field = lazy.Regexp(`\$\{[^}]*\}`)

// minToken is the length from which a text in a body is taken for a token, and not for an ordinary word.
const minToken = 8

// addBody adds the literal values of a body, such as a routing key. Most of them are ordinary words, which the reason
// for a refusal may have too. So a short word only counts as a whole, and only if it is a whole value.
func (s channelSecrets) addBody(value any) {
	switch value := value.(type) {
	case nil, bool:
	case []any:
		for _, item := range value {
			s.addBody(item)
		}
	case map[string]any:
		for _, item := range value {
			s.addBody(item)
		}
	default:
		for _, literal := range field().Split(fmt.Sprint(value), -1) {
			literal = strings.TrimSpace(literal)
			s[literal] = len(literal) >= minToken || word().FindString(literal) != literal
			for part := range strings.FieldsFuncSeq(literal, separatesParts) {
				if len(part) >= minToken {
					s[part] = true
				}
			}
		}
	}
}

func separatesParts(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`/&=;,:@"`, r) }

// maskLong removes the secrets that can be told from other text, in any encoding, and all that looks like a secret.
func (s channelSecrets) maskLong(text string) string {
	var long secret.Set
	for value, countsInWords := range s {
		if countsInWords {
			long.Add(value) // It ignores the short ones.
		}
	}
	text, _ = long.Clean("", text)
	return text
}

var word = lazy.Regexp(`[\pL\pN_]+`)

// maskShort removes the other secrets, but only as whole words. Otherwise nothing readable might be left.
func (s channelSecrets) maskShort(text string) string {
	return word().ReplaceAllStringFunc(text, func(word string) string {
		if _, isSecret := s[word]; isSecret {
			return "***"
		}
		return word
	})
}
