package host

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/schema"
)

func TestLimitOfOneCommand(t *testing.T) {
	const stepTimeout = 24 * time.Hour
	step, cancel := context.WithTimeout(t.Context(), stepTimeout)
	defer cancel()
	limitOf := func(ctx context.Context, setting time.Duration) time.Duration {
		ctx, stop := (&Host{timeout: setting}).withCommandTimeout(ctx)
		defer stop()
		deadline, isLimited := ctx.Deadline()
		if !isLimited {
			return 0
		}
		return time.Until(deadline).Round(schema.DefaultCommandTimeout)
	}

	require.Equal(t, schema.DefaultCommandTimeout, limitOf(t.Context(), schema.DefaultCommandTimeout))
	require.Equal(t, stepTimeout, limitOf(step, schema.DefaultCommandTimeout), "a step overrides the default")
	require.Equal(t, time.Hour, limitOf(step, time.Hour), "but not the user's setting")
	require.Zero(t, limitOf(t.Context(), -1))
}

func TestInvalidCommandDoesNotRun(t *testing.T) {
	h, opened := started(t, false)
	for want, command := range map[string]engine.Command{
		"has no program":            {Argv: []string{""}},
		"not the name of a program": {Argv: []string{"--help"}},
		"want NAME=value":           {Argv: []string{"true"}, Env: []string{"A B=c"}},
		"NUL byte":                  {Argv: []string{"true"}, Env: []string{"A=\x00"}},
	} {
		out, err := h.Query(t.Context(), command)
		require.ErrorContains(t, err, want)
		require.Equal(t, -1, out.Code)
	}
	require.Zero(t, opened.shells.Load()+opened.sessions.Load())
}

func TestWhetherAProgramWasNotStarted(t *testing.T) {
	for _, c := range []struct {
		code           int
		stdout, stderr string
		want           bool
	}{
		{127, "", "tool: command not found\n", true},
		{127, "", "welcome\ntool: command not found in PATH=/bin\n", true},
		{126, "", "tool: permission denied\n", true},
		{127, "done", "tool: command not found\n", false},
		{127, "", "other: command not found\n", false},
		{127, "", "tool: permission denied\n", false},
		{126, "", "tool: no such option\n", false},
		{1, "", "tool: permission denied\n", false},
	} {
		out := engine.Output{Code: c.code, Stdout: []byte(c.stdout), Stderr: []byte(c.stderr)}
		require.Equal(t, c.want, notStarted("tool", out), "%+v", c)
	}
}

func TestLongErrorKeepsItsLastWholeLines(t *testing.T) {
	const line = "a line of a long complaint\n"
	got := tail(engine.Output{Stderr: []byte(strings.Repeat(line, 200) + "the end")}, nil)
	require.Equal(t, strings.Repeat(line, (maxErrorText-len("the end"))/len(line))+"the end", got)
}

func TestTimesWithinRFC3339(t *testing.T) {
	for text, want := range map[string]string{
		"1.5":          "1970-01-01T00:00:01.5Z",
		"1.%N":         "1970-01-01T00:00:01Z",
		"-62135596800": "0001-01-01T00:00:00Z",
		"253402300799": "9999-12-31T23:59:59Z",
	} {
		got, err := parseTime(text)
		require.NoError(t, err)
		require.Equal(t, want, got.Format(time.RFC3339Nano))
	}
	for _, text := range []string{"", "1.x", "-62135596801", "253402300800"} {
		_, err := parseTime(text)
		require.Error(t, err, text)
	}
}
