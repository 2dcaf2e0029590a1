package display

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMessageText(t *testing.T) {
	found := Message("step %s%s has failed: %v", "a", " b", Errorf("it was changed since the run")) + "; " + Message("add the user") + "; what a plug-in says"
	require.Equal(t, "step a b has failed: it was changed since the run; add the user; what a plug-in says", English.Text(found))
	require.Equal(t, "m1: a b 단계가 실패했습니다: 실행 이후에 변경되었습니다. 사용자를 추가하십시오. what a plug-in says", Korean.Text("m1: "+found))
	require.Equal(t, "host missing: ok", Korean.Text("host missing: "+Message("ok")), "not a word of a text that is no message")
	require.Equal(t, "missing: 만료되었습니다", Korean.Text(Message("%s has expired", "missing")), "nor a name")
	many := strings.Repeat("add the user; ", 1000)
	require.Equal(t, many, Korean.Text(many), "a host cannot keep us busy")

	require.ErrorIs(t, Errorf("%w; run it as root", io.EOF), io.EOF)
	require.Error(t, Errorf("%s has expired", "it"))
	require.Equal(t, "it: 만료되었습니다", Korean.Text("it has expired"))
}

// TestUsersTextStays lets a user write a sentence in the shape of each of ours.
func TestUsersTextStays(t *testing.T) {
	for format := range koreanMessages() {
		own := verb().ReplaceAllString(format, "the old token")
		if own != format && !strings.ContainsAny(own, ":;") {
			require.Equal(t, own, Korean.Text(own))
		}
		Learn([]Phrase{{format}})
		own = Verbatim("stop; the load balancer: " + strings.Join(strings.Fields(own), " "))
		require.Equal(t, "m1: no: "+own, Korean.Text("m1: no: "+own))
		require.Equal(t, "no 단계가 실패했습니다: "+own, Korean.Text(Message("step %s%s has failed: %v", "no", "", own)))
	}
}

// TestStoredPhrases forgets a message, as a process does that runs for long, and learns it again.
func TestStoredPhrases(t *testing.T) {
	text := Message("step %s%s has failed: %v", "a", "", Message("%s has expired", "b"))
	stored := Phrases(text, text, "of a user")
	require.Equal(t, []Phrase{{"step %s%s has failed: %v", "a", "", "b has expired"}, {"%s has expired", "b"}}, stored)
	for i := range 2 * maxGenerationBytes / 10000 {
		Message("%d %s", i, strings.Repeat("x", 10000))
	}
	require.Equal(t, text, Korean.Text(text))
	Learn(append(stored, nil, Phrase{"%s has expired"}, Phrase{"%s has expired", "b", "c"}))
	require.Equal(t, "a 단계가 실패했습니다: b: 만료되었습니다", Korean.Text(text))
}

func TestTranslatorOnlyKnowsItsOwnPhrasebook(t *testing.T) {
	own := translator{phrases: newPhrasebook(), onUse: func(Phrase) {}}
	own.phrases.record("own.crt has expired", "%s has expired", []any{"own.crt"})
	require.Equal(t, "own.crt: 만료되었습니다", own.text("own.crt has expired"))
	require.Equal(t, "own.crt has expired", Korean.Text("own.crt has expired"))

	ofProcess := Message("%s has expired", "process.crt")
	require.Equal(t, ofProcess, own.text(ofProcess))
}
