package engine_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These steps may come before one that is refused.
const (
	writesFile      = "{id: w, action: picky, with: {key: w, path: /etc/a}}"
	writesOtherFile = "{id: o, action: put, with: {key: o, path: /srv/b}}"
	writesNoFile    = "{id: n, action: put, with: {key: n}}"
	runsCommand     = "{id: c, action: command, with: {key: c}}"
	runsHarmless    = "{id: c, action: command, with: {key: c, harmless: true}}"
	restarts        = "{id: r, action: restart, with: {key: r}}"
	omitsRestart    = "{id: r, action: restart, with: {key: r, omit: true}}"
	verifiesFile    = "{id: v, action: verify, with: {file: /etc/a}}"
)

func playOf(steps ...string) string {
	return "plays: [{name: p, hosts: m1, steps: [" + strings.Join(steps, ", ") + "]}]"
}

func TestAPlanFailsForWhatNoEarlierStepCanMend(t *testing.T) {
	const (
		checkNeedsFile     = "{id: z, action: picky, with: {key: z, fails: check, needs: [/etc]}}"
		rehearsalNeedsFile = "{id: z, action: picky, with: {key: z, fails: rehearsal, needs: [/etc/a]}}"
		ifWritten          = "{id: z, action: picky, when: steps.w.changed, with: "
	)
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"nothing comes before":           {[]string{checkNeedsFile}, "failed"},
		"another file is written":        {[]string{writesOtherFile, checkNeedsFile}, "failed"},
		"a file below it is written":     {[]string{writesFile, checkNeedsFile}, "pending"},
		"a command runs":                 {[]string{runsCommand, checkNeedsFile}, "pending"},
		"a harmless command runs":        {[]string{runsHarmless, checkNeedsFile}, "pending"},
		"a change names no file":         {[]string{writesNoFile, checkNeedsFile}, "pending"},
		"only other arguments help":      {[]string{runsCommand, "{id: z, action: picky, with: {key: z, fails: check}}"}, "failed"},
		"any error follows a restart":    {[]string{restarts, "{id: z, action: picky, with: {key: z, fails: check, unmarked: true}}"}, "pending"},
		"any error follows a file":       {[]string{writesFile, "{id: z, action: picky, with: {key: z, fails: check, unmarked: true}}"}, "failed"},
		"the rehearsal fails":            {[]string{writesOtherFile, rehearsalNeedsFile}, "failed"},
		"the rehearsal needs that file":  {[]string{writesFile, rehearsalNeedsFile}, "planned"},
		"a program precedes a rehearsal": {[]string{runsHarmless, rehearsalNeedsFile}, "planned"},
		"the rehearsal has any error":    {[]string{"{id: z, action: picky, with: {key: z, fails: rehearsal, unmarked: true}}"}, "planned"},
		"the condition is not known":     {[]string{writesFile, ifWritten + "{key: z, fails: check}}"}, "pending"},
		"it is checked all the same":     {[]string{writesFile, ifWritten + "{key: z, fails: check, early: true}}"}, "failed"},
		"that refusal needs a file":      {[]string{writesFile, ifWritten + "{key: z, fails: check, early: true, needs: [/x]}}"}, "pending"},
		"a file cannot be replaced":      {[]string{"{id: z, action: picky, with: {key: z, path: /ro/a}}"}, "failed"},
		"that file is optional":          {[]string{"{id: z, action: picky, with: {key: z, path: /ro/a, optional: true}}"}, "planned"},
		"a file is below another":        {[]string{writesFile, "{id: z, action: put, with: {key: z, path: /etc/a/b}}"}, "failed"},
		"a file is above another":        {[]string{writesFile, "{id: z, action: picky, with: {key: z, path: /etc}}"}, "failed"},
		"a command may remove the other": {[]string{writesFile, runsCommand, "{id: z, action: put, with: {key: z, path: /etc/a/b}}"}, "planned"},
		"it needs a path below a file":   {[]string{writesFile, "{id: z, action: picky, with: {key: z, fails: check, needs: [/etc/a/b]}}"}, "failed"},
	} {
		steps := newWorld().plan(t, playOf(c.steps...)).Steps["m1"]
		require.Len(t, steps, len(c.steps), name)
		require.EqualValues(t, c.want, steps[len(steps)-1].Status, name)
	}
}

func TestOnlyAnActionForAnyHostSeesAKeyAsPending(t *testing.T) {
	rep := newWorld().plan(t, playOf(
		"{id: w, action: picky, with: {key: w, path: /a.crt, also: [/a.key]}}",
		"{id: node, action: put, with: {key: x, value: '', reads: /a.key}}",
		"{id: any, action: picky, with: {key: x, value: '', reads: /a.key}}",
	))
	require.Equal(t, []string{"w planned", "node ok", "any planned"}, statuses(rep, "m1"))
}

func TestARestartIsRefusedEarlyAsFarAsTheStepsAreKnown(t *testing.T) {
	for name, c := range map[string]struct {
		steps []string
		did   string
	}{
		"after files":              {[]string{writesFile, writesNoFile, restarts}, ""},
		"after a harmless command": {[]string{runsHarmless, restarts}, ""},
		"after a command":          {[]string{runsCommand, restarts}, "m1 say c"},
		"after a failing check":    {[]string{writesFile, "{id: z, action: picky, on_error: warn, with: {key: z, fails: check}}", restarts}, "m1 set w"},
	} {
		w := newWorld()
		w.keys["m1/broken"] = "yes"
		plays := strings.Replace(playOf(c.steps...), "steps:", "on_failure: stop, steps:", 1)
		require.ErrorContains(t, w.run(t, plays).Err, "would not start again", name)
		require.Equal(t, c.did, w.did(), name)
	}
}

func TestARestartThatDoesNotHappenIsNotRefused(t *testing.T) {
	for name, steps := range map[string][]string{
		"its condition is false": {writesFile, "{id: r, action: restart, when: '!steps.w.changed', with: {key: r}}"},
		"a gate is closed":       {"{id: gate, action: later}", restarts},
		"its failure is allowed": {"{id: r, action: restart, on_error: warn, with: {key: r}}"},
	} {
		w := newWorld()
		w.keys["m1/broken"] = "yes"
		require.Nil(t, w.run(t, playOf(steps...)).Hosts["m1"].Err, name)
	}
}

func TestAVerificationThatLacksItsRestartIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		steps     []string
		isRefused bool
	}{
		"nothing restarts":              {[]string{writesFile, omitsRestart, verifiesFile}, true},
		"a command comes too early":     {[]string{runsCommand, writesFile, omitsRestart, verifiesFile}, true},
		"a command does not run":        {[]string{writesFile, "{id: c, action: command, when: 'false', with: {key: c}}", omitsRestart, verifiesFile}, true},
		"a command may restart":         {[]string{writesFile, runsCommand, omitsRestart, verifiesFile}, false},
		"a person may restart":          {[]string{writesFile, "{id: wait, action: wait, with: {key: x}}", omitsRestart, verifiesFile}, false},
		"another step restarts":         {[]string{writesFile, omitsRestart, "{id: other, action: restart, with: {key: x}}", verifiesFile}, false},
		"another file is written":       {[]string{writesOtherFile, omitsRestart, verifiesFile}, false},
		"no restart is omitted":         {[]string{writesFile, verifiesFile}, false},
		"a gate is closed":              {[]string{"{id: gate, action: later}", writesFile, omitsRestart, verifiesFile}, false},
		"the verification is disabled":  {[]string{writesFile, omitsRestart, "{id: v, action: verify, with: {file: /etc/a, disabled: true}}"}, false},
		"the verification does not run": {[]string{writesFile, omitsRestart, "{id: v, action: verify, when: 'false', with: {file: /etc/a}}"}, false},
	} {
		w := newWorld()
		for _, err := range []error{w.plan(t, playOf(c.steps...)).Err, w.run(t, playOf(c.steps...)).Err} {
			if c.isRefused {
				require.EqualError(t, err, "m1: v: nothing would load /etc/a", name)
				require.Empty(t, w.did(), name)
			} else {
				require.NoError(t, err, name)
			}
		}
	}
}

func TestAnActionSeesTheArgumentsOfLaterSteps(t *testing.T) {
	steps := []string{
		"{id: earlier, action: put, with: {key: earlier}}",
		"{id: p, action: predict}",
		"{id: a, action: put, with: {key: '${steps.p.have}'}}",
		"{id: b, action: put, when: steps.p.have == '', with: {key: never}}",
		"{id: d, action: put, when: steps.a.changed, with: {key: follows}}",
	}
	outputs := func(steps ...string) any { return newWorld().run(t, playOf(steps...)).Steps["m1"][1].Outputs }
	want := seen{Have: "predicted", Names: []string{"predicted", "follows"}}
	require.Equal(t, want, outputs(steps...))

	want.Text = "incomplete"
	query := "{id: q, action: command, with: {key: q, asks: true}}"
	require.Equal(t, want, outputs(append(steps, query, "{id: e, action: put, with: {key: 'x${steps.q.have}'}}")...))
}

func TestLaterStepsAreCheckedOnTheirOwnHost(t *testing.T) {
	w := newWorld()
	require.NoError(t, w.run(t, playOf("{id: far, action: look, on: m3}", restarts)).Err)
	require.Contains(t, w.log, "m1 get quick-look")
	require.NotContains(t, w.log, "m3 get quick-look")
}
