package display

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLocaleLanguage(t *testing.T) {
	for locale, want := range map[string]Language{
		"ko_KR.UTF-8": Korean, "ko_KR.utf8": Korean, "ko": Korean,
		"ko_KR.EUC-KR": English, "kok_IN.UTF-8": English, "en_US.UTF-8": English, "C.UTF-8": English, "C": English, "": English,
	} {
		require.Equal(t, want, LocaleLanguage(locale), locale)
	}
}

func TestKoreanNumbers(t *testing.T) {
	now := time.Date(2026, 12, 31, 9, 0, 0, 0, time.UTC)
	require.Equal(t, "26시간 전(12월 30일 07:00 UTC)", Korean.Until(now.Add(-26*time.Hour), now))
	require.Equal(t, "2일 후(2027년 1월 2일 09:00 UTC)", Korean.Until(now.Add(48*time.Hour), now))
	require.Equal(t, "1시간30분", Korean.Duration(90*time.Minute))
	require.Equal(t, "마스터 3대, 3 balancers", Korean.Count(3, "master")+", "+Korean.Count(3, "balancer"))
	require.Equal(t, "m1, m2 외 1개", Korean.Names([]string{"m1", "m2", "m3"}, 2))
}

// TestWideCharacters: each syllable of Hangul takes two columns.
func TestWideCharacters(t *testing.T) {
	require.Equal(t, 9, Width("갱신 ok ü"))
	require.Equal(t, "갱신  |ok    |longer", Pad("갱신", 6)+"|"+Pad("ok", 6)+"|"+Pad("longer", 3))
	require.Equal(t, "인증서\n갱신", Wrap("인증서 갱신", 10, 0))
	var out strings.Builder
	require.NoError(t, Table(&out, 0, make([]Column, 2), [][]string{{"만료됨", "a"}, {"ok", "b"}}))
	require.Equal(t, "만료됨  a\nok      b\n", out.String())
}
