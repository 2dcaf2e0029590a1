//go:build full

package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine/host/hosttest"
)

func TestMaintainer(t *testing.T) {
	hosttest.Needs(t, "git")
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", "config")
	t.Setenv("DEBFULLNAME", "")
	t.Setenv("DEBEMAIL", "")
	require.ErrorContains(t, build("dist", nil), "set DEBFULLNAME and DEBEMAIL")
	require.NoDirExists(t, "dist")

	require.NoError(t, os.WriteFile("config", []byte("[user]\nname = Platform team\nemail = git@example.org\n"), 0o600))
	for address, want := range map[string]string{
		"":                      "Platform team <git@example.org>",
		"deb@example.org":       "Platform team <deb@example.org>",
		"Ops <ops@example.org>": "Ops <ops@example.org>",
	} {
		t.Setenv("DEBEMAIL", address)
		got, err := maintainer()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
