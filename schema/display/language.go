package display

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Language is the language of what people read and act on. The zero value is [English].
type Language int

// The languages.
const (
	English Language = iota
	Korean
)

// LanguageCodes returns the codes of the languages, in the order of their constants.
func LanguageCodes() []string { return []string{"en", "ko"} }

// ParseLanguage returns the language with a code: "en" or "ko".
func ParseLanguage(code string) (Language, error) {
	i := slices.Index(LanguageCodes(), code)
	if i < 0 {
		return English, Errorf("no language %q; use en or ko", code)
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
