package schema

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDistance(t *testing.T) {
	for words, want := range map[string]int{
		"step step": 0, "step stp": 1, "step steep": 1, "step stap": 1, "step tsep": 1, "step tspe": 2, "ab ": 2, " ab": 2, "abc cab": 2,
	} {
		a, b, _ := strings.Cut(words, " ")
		require.Equal(t, want, distance(a, b), words)
	}
}

func TestMisspelt(t *testing.T) {
	for name, want := range map[string]string{
		"restart_al": "restart_all", "Restart_All": "restart_all", "restart": "", "user": "users", "use": "", "uesrs": "users", "renew_b": "",
	} {
		require.Equal(t, want, Misspelt(name, []string{"restart_all", "users", "renew_before"}), name)
	}
}

// TestExcerptOfALongLine shows the part of a line that has the error.
func TestExcerptOfALongLine(t *testing.T) {
	line := []rune(strings.Repeat("a", 100) + "!" + strings.Repeat("b", 100))
	for col, want := range map[int]int{1: 1, 60: 60, 61: 60, 101: 60, 141: 60, 142: 61, 201: 120} {
		part, at := excerpt(line, col)
		require.Len(t, part, 120)
		require.Equal(t, want, at, "column %d", col)
	}
	short := line[:120]
	part, at := excerpt(short, 101)
	require.Equal(t, short, part)
	require.Equal(t, 101, at)
}
