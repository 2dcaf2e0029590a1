package launch

import (
	"strings"
	"testing"

	"certbook/engine"

	"github.com/stretchr/testify/require"
)

func TestGuessOfSeveralHostsIsAnnouncedOnce(t *testing.T) {
	var printed strings.Builder
	site, err := New(Options{Documents: Documents{Inventory: "m1,m2"}, RunDir: t.TempDir(), Notices: &printed}).Load(t.Context(), "renew")
	require.NoError(t, err)
	r, firstHost := &repair{site: site, guessIn: map[string]string{}}, map[string]string{}
	guess := []string{"it gets the default names"}
	for _, host := range []string{"m1", "m1", "m2"} {
		r.announce(engine.Event{Host: host, Warnings: guess, Changes: []engine.Change{{Subject: "admin.conf", Warnings: guess}}}, nil, firstHost)
	}
	require.Equal(t, "warning: m1: it gets the default names\nwarning: m2: the same as for m1, about admin.conf\n", printed.String())
}
