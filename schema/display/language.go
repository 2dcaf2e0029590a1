package display

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"certbook/schema/lazy"
)

// Language is the language of what people read and act on. The zero value is [English].
type Language int

// The languages.
const (
	English Language = iota
	Korean
)

// ParseLanguage returns the language with a code: "en" or "ko".
func ParseLanguage(code string) (Language, error) {
	i := slices.Index([]string{"en", "ko"}, code)
	if i < 0 {
		return English, fmt.Errorf("no language %q; use en or ko", code)
	}
	return Language(i), nil
}

// LocaleLanguage returns the language of a locale, such as "ko_KR.UTF-8". It is English if there are
// no messages in another language, or if the locale's character set is not UTF-8.
func LocaleLanguage(locale string) Language {
	name, charset, _ := strings.Cut(locale, ".")
	if charset != "" && !strings.EqualFold(strings.ReplaceAll(charset, "-", ""), "utf8") {
		return English
	}
	code, _, _ := strings.Cut(name, "_")
	l, _ := ParseLanguage(code)
	return l
}

// Say is [fmt.Sprintf] in the language. The format is the English one.
func (l Language) Say(format string, args ...any) string {
	if l == Korean && korean()[format] != "" {
		return fmt.Sprintf(korean()[format], args...)
	}
	return fmt.Sprintf(format, args...)
}

// Count is [Count] in the language.
func (l Language) Count(n int, noun string) string {
	if l == Korean && korean()[noun] != "" {
		return fmt.Sprintf(korean()[noun], n)
	}
	return Count(n, noun)
}

// Duration is [Duration] in the language.
func (l Language) Duration(d time.Duration) string {
	text := Duration(d)
	if l == Korean {
		text = strings.NewReplacer("d", "일", "h", "시간", "m", "분", "s", "초").Replace(text)
	}
	return text
}

// Message is [fmt.Sprintf] for a text that is kept and logged in English, such as a finding.
// [Language.Text] translates it when it is printed.
func Message(format string, args ...any) string { return fmt.Sprintf(format, args...) }

// Text translates what [Message] has returned, and errors that say what to do. Several of these may
// be joined by "; ", and follow what they are about: "m1: ". Any other text stays as it is, and so does
// one with very many parts, which a host could send to keep us busy.
func (l Language) Text(english string) string {
	const mostParts, most = 40, 10 // in all, and in one message
	parts := strings.Split(english, "; ")
	if l == English || len(parts) > mostParts {
		return english
	}
	var text strings.Builder
	for len(parts) > 0 {
		n, said, found := min(len(parts), most), "", false
		for ; n > 0 && !found; n-- {
			said, found = translateEnd(strings.Join(parts[:n], "; "))
		}
		if n++; !found {
			said = parts[0]
		}
		text.WriteString(said)
		if parts = parts[n:]; len(parts) > 0 && found {
			text.WriteString(". ")
		} else if len(parts) > 0 {
			text.WriteString("; ")
		}
	}
	return text.String()
}

// translateEnd translates a message, after what it is about.
func translateEnd(english string) (text string, found bool) {
	const most = 5 // names before the message, such as those of a host and a file
	at := 0
	for range most {
		if text, found = translate(english[at:]); found {
			return english[:at] + text, true
		}
		next := strings.Index(english[at:], ": ")
		if at += next + 2; next < 0 || !strings.Contains(english[at:], " ") {
			break
		}
	}
	return "", false
}

// translate returns a message in Korean, if there is one.
func translate(english string) (text string, found bool) {
	if text, found := koreanMessages()[english]; found {
		return text, true
	}
	for _, p := range patterns() {
		if args := p.match(english); args != nil {
			var values []any
			for _, arg := range args {
				if strings.Contains(arg, " ") { // a message, unlike the name of a host
					arg = Korean.Text(arg)
				}
				values = append(values, arg)
			}
			return fmt.Sprintf(p.korean, values...), true
		}
	}
	return "", false
}

// pattern recognizes a message with arguments.
type pattern struct {
	english *regexp.Regexp
	part    string // the longest one without arguments
	text    int    // the length without the arguments
	korean  string
}

func (p pattern) match(text string) []string {
	if !strings.Contains(text, p.part) { // most of them; the expression is slower
		return nil
	}
	if args := p.english.FindStringSubmatch(text); args != nil {
		return args[1:]
	}
	return nil
}

// newPattern makes the pattern of a format. An argument that a format repeats, as with %[1]s, is
// taken from its first place.
func newPattern(english, korean string) pattern {
	p := pattern{korean: korean}
	var expr strings.Builder
	end, last, next := 0, 0, 1
	add := func(part string) {
		expr.WriteString(regexp.QuoteMeta(part))
		if p.text += len(part); len(part) > len(p.part) {
			p.part = part
		}
	}
	for _, at := range verb().FindAllStringSubmatchIndex(english, -1) {
		add(english[end:at[0]])
		if at[2] >= 0 {
			next, _ = strconv.Atoi(english[at[2]:at[3]])
		}
		if next > last {
			expr.WriteString("(.*?)")
			last = next
		} else {
			expr.WriteString(".*?")
		}
		next++
		end = at[1]
	}
	add(english[end:])
	p.english = regexp.MustCompile("(?s)^" + expr.String() + "$")
	return p
}

// patterns returns those of all messages, the ones with the most text first.
var patterns = sync.OnceValue(func() (list []pattern) {
	for english, korean := range koreanMessages() {
		if strings.Contains(english, " ") {
			list = append(list, newPattern(english, korean))
		}
	}
	slices.SortFunc(list, func(a, b pattern) int {
		return cmp.Or(b.text-a.text, strings.Compare(a.korean, b.korean))
	})
	return list
})

// verb matches a verb of a format.
var verb = lazy.Regexp(`%(?:\[(\d+)\])?[0-9.]*[a-z]`)
