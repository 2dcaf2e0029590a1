package procedure

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// procedureOf is renewal for any playbook in the directory /a.
func procedureOf(playbook, line string) Procedure {
	p := renewal("/a", line)
	p.Playbook = playbook
	return p
}

func recordOf(list ...Procedure) Record { return Record{Procedures: list} }

// listed describes procedures as in "renew(window url=x) extend-ca()".
func listed(list []Procedure) string {
	return strings.Join(mapped(list, func(p Procedure) string { return p.Playbook + "(" + shown(p.Paths(), p.Set) + ")" }), " ")
}

func TestOnlyPlaybooksThatChangeAClusterHaveAProcedure(t *testing.T) {
	assert.True(t, HasProcedure("renew"))
	assert.Empty(t, only([]string{"", "check", "prune", "rollback"}, HasProcedure))
}

func TestProcedureFromALogMayHaveSteps(t *testing.T) {
	assert.True(t, Procedure{FromLog: true, Settings: flags("/a", "long")}.HasSteps())
	assert.False(t, Procedure{FromLog: true, Settings: flags("/a", "url=x")}.HasSteps())
	assert.False(t, renewal("/a", "long").HasSteps())
}

func TestRunFollowsItsOwnProcedureAndTheLastOneWithSteps(t *testing.T) {
	record := recordOf(procedureOf("kubelets", "ticket"), procedureOf("renew", "window"), procedureOf("extend-ca", "smoke"))
	assert.Equal(t, "kubelets(ticket) extend-ca(smoke)", listed(record.Behind("kubelets")))
	assert.Equal(t, "renew(window) extend-ca(smoke)", listed(record.Behind("rotate-ca")))
	assert.Equal(t, "extend-ca(smoke)", listed(record.Behind("extend-ca")))
	assert.Equal(t, "renew(window)", listed(record.WithLast(procedureOf("extend-ca", "long")).Behind("renew")))
}

func TestWhatARunLeavesInTheRecord(t *testing.T) {
	const unchanged = "renew(window) extend-ca()"
	for name, c := range map[string]struct {
		playbook, line string
		run            Run
		want           string
	}{
		"a change replaces it":        {"renew", "long", Run{HasChanged: true}, "extend-ca() renew(long)"},
		"so does a complete hold":     {"renew", "window long", Run{IsHeldBack: true}, "extend-ca() renew(window long)"},
		"a hold that lacks a gate":    {"renew", "smoke", Run{IsHeldBack: true}, "renew(window smoke) extend-ca()"},
		"a failure with steps":        {"renew", "smoke", Run{HasFailed: true}, "renew(window smoke) extend-ca()"},
		"a failure without steps":     {"kubelets", "long", Run{HasFailed: true}, unchanged},
		"a first idle run":            {"kubelets", "long", Run{}, "kubelets(long) " + unchanged},
		"an idle run with a doubt":    {"renew", "window keep_for=2y", Run{}, unchanged},
		"a repair of a known one":     {"renew", "smoke", Run{IsRepair: true, HasChanged: true}, unchanged},
		"a first repair without any":  {"recover", "long", Run{IsRepair: true, HasChanged: true}, unchanged},
		"a first repair with a hook":  {"recover", "smoke", Run{IsRepair: true, HasChanged: true}, unchanged + " recover(smoke)"},
		"a change by a new playbook":  {"kubelets", "", Run{HasChanged: true}, unchanged + " kubelets()"},
		"an idle run with a variable": {"renew", "smoke url=x", Run{}, "renew(window smoke url=x) extend-ca()"},
	} {
		record := recordOf(procedureOf("renew", "window"), procedureOf("extend-ca", ""))
		c.run.Procedure = procedureOf(c.playbook, c.line)
		assert.Equal(t, c.want, listed(record.After(c.run, site("/a", "")).Procedures), name)
		assert.Equal(t, unchanged, listed(record.Procedures), name)
	}
}

func TestIdleRunAddsItsFilesAndTickets(t *testing.T) {
	record := recordOf(renewal("/a", "window")).After(Run{Procedure: renewal("/a", "ticket change=CHG1")}, site("/a", ""))
	p, _ := record.Of("renew")
	assert.Equal(t, "ticket window", shown(pathsOf(p.Files)))
	assert.Equal(t, []string{"change=CHG1"}, p.ForGates)
}

func TestChangeWithoutAGateEndsTheWarnings(t *testing.T) {
	today, earlier := site("/a", ""), renewal("/a", "window smoke ticket")
	earlier.Files[1].Steps[0].At = "" // The hook stands next to a step that only a renewal has.
	lackedAfter := func(run Run) string {
		run.Procedure = procedureOf("extend-ca", "ticket")
		record := recordOf(earlier).After(run, today)
		return shown(pathsOf(recordOf(record.Behind("renew")[0]).Lacking(renewal("/a", ""), today.Disk)))
	}
	assert.Equal(t, "smoke ticket", lackedAfter(Run{HasChanged: true}))
	assert.Equal(t, "window smoke ticket", lackedAfter(Run{}))
}

func TestLaterSettingsWin(t *testing.T) {
	earlier, later := flags("/a", "copy window smoke long url.vars url=x change=REDACTED"), flags("/a", "ticket smoke now.vars change=2")
	earlier.Exchange, earlier.Outdated = "old", []string{"change=REDACTED", "/a/long"}
	both := earlier.With(later)
	assert.Equal(t, "copy window ticket smoke long url.vars now.vars url=x change=2", shown(both.Paths(), both.Set))
	assert.Equal(t, []string{"/a/long"}, both.Outdated)
	assert.Equal(t, "old", both.Exchange)

	both = earlier.With(Settings{Copy: "ours", Exchange: "new"})
	assert.Equal(t, []string{"ours", "new"}, []string{both.Copy, both.Exchange})
	assert.Equal(t, []string{"a.yaml"}, Settings{Overlays: []string{Absolute("a.yaml")}}.With(Settings{Overlays: []string{"a.yaml"}}).Overlays)
}

func TestSettingsWithinOthersKeepTheirOwnValues(t *testing.T) {
	within := flags("/a", "copy window smoke url.vars url=x stage=a").Within(flags("/a", "smoke long url=y"))
	assert.Equal(t, "smoke url=x", shown(within.Paths(), within.Set))
}
