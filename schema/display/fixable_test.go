package display

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplitFixes(t *testing.T) {
	full := WithFix(fmt.Errorf("the disk is full (sh: no space; giving up: %w)", io.EOF), "delete files; then try again")
	late := WithFix(errors.New("the clock is late"), "correct it")
	for _, c := range []struct {
		err             error
		problems, fixes string
	}{
		{errors.New("it has 9 bytes; the limit is 8"), "it has 9 bytes; the limit is 8", ""},
		{full, "the disk is full (sh: no space; giving up: EOF)", "delete files; then try again"},
		{fmt.Errorf("jump host j1: %w (twice)", late), "jump host j1: the clock is late (twice)", "correct it"},
		{WithFix(late, "or ask"), "the clock is late", "correct it; or ask"},
		{fmt.Errorf("%w; %w; %w", late, io.EOF, late), "the clock is late; EOF; the clock is late", "correct it; correct it"},
		{fmt.Errorf("it has failed%.0w", late), "it has failed", ""},
	} {
		problems, fixes := SplitFixes(c.err)
		require.Equal(t, []string{c.problems, c.fixes}, []string{problems, fixes}, c.err.Error())
	}
	require.EqualError(t, late, "the clock is late; correct it")
	require.ErrorIs(t, full, io.EOF)
}
