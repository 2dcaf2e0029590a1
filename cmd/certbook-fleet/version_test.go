package main

import (
	"strings"
	"testing"

	"certbook/engine/release"

	"github.com/stretchr/testify/require"
)

func TestVersionFlag(t *testing.T) {
	var command, flag strings.Builder
	require.Zero(t, run(t.Context(), []string{"version"}, &command, t.Output()))
	require.Zero(t, run(t.Context(), []string{"--version"}, &flag, t.Output()))
	require.Contains(t, command.String(), "certbook-fleet "+release.Number+" (commit ")
	require.Equal(t, command.String(), flag.String())
}
