package status

import (
	"os"
	"strings"
	"testing"

	"certbook/internal/procedure"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// textWithoutTimer returns the status on a machine that has no timer.
func (c checkout) textWithoutTimer() string {
	var out strings.Builder
	Text(&out, []Cluster{c.status()}, c.now, false, 0)
	return c.short(out.String())
}

func TestTimerIsSuggestedWithTheSitesHook(t *testing.T) {
	site := newCheckout(t)
	site.save(site.remembering(300, procedure.Record{}.With(site.renewalWithHook())))
	assert.Regexp(t, "install-timer .*-i prod.yaml -f hook.yaml", site.textWithoutTimer())

	require.NoError(t, os.Remove(site.path("prod.yaml")))
	assert.NotContains(t, site.textWithoutTimer(), "timer")
}

func TestNoTimerIsSuggestedThatWouldRenewEveryNight(t *testing.T) {
	site := newCheckout(t)
	site.write("prod.yaml", "version: 1\nvars: {force: true}\n")
	site.save(site.remembering(300, recordOf()))
	assert.Contains(t, site.textWithoutTimer(), "it would renew every night")
	assert.NotContains(t, site.textWithoutTimer(), "install-timer")
}

func TestNoTimerIsSuggestedWithATicket(t *testing.T) {
	site := newCheckout(t)
	renewal := site.renewalWithHook()
	renewal.Set, renewal.ForGates = []string{"target=CHG-1"}, []string{"target=CHG-1"}
	site.save(site.remembering(300, procedure.Record{}.With(renewal)))
	assert.Contains(t, site.textWithoutTimer(), "it could not repeat target=REDACTED")
	assert.NotContains(t, site.textWithoutTimer(), "install-timer")
}

func TestNoteNamesWhatTheLastRenewalHadBesides(t *testing.T) {
	const note = "the last renewal also had --set validity=90d"
	site := newCheckout(t)
	renewal := procedure.Procedure{Playbook: "renew", Settings: procedure.Settings{Set: []string{"validity=90d"}}}
	site.save(site.remembering(300, recordOf().With(renewal)))
	assert.Contains(t, site.textWithoutTimer(), note)

	site.save(site.remembering(300, recordOf(pendingWork("kubelets")).With(renewal)))
	assert.NotContains(t, site.textWithoutTimer(), note, "pending work has its own flags")
}
