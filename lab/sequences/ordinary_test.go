//go:build linux && full

package sequences

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// An ordinary sequence is the everyday work on a cluster without damage: certificates become due, somebody renews one
// master and then the rest, checks in between, and a colleague does the same with another run directory.

// nextOrdinary returns the next command of an ordinary sequence.
func (g *generator) nextOrdinary() string {
	if len(g.history) == 0 && g.percent(60) {
		return g.aging("m1,m2,m3")
	}
	choices := []choice{
		{24, g.typed(g.ordinaryRun() + " --limit=" + oneOf(g, "m1", "m1", "m2", "m3", "m1,m3"))},
		{5, g.typed(g.ordinaryRun())},
		{5, "once repair" + g.maybe(70, "--limit="+oneOf(g, masters...))},
		{8, g.aging(oneOf(g, "m1", "m2", "m3", "m2,m3"))},
	}
	if len(g.history) == 0 {
		return g.choose(choices)
	}
	last := g.history[len(g.history)-1]
	if !strings.Contains(last.command, "check") {
		choices = append(choices, choice{26, g.check()})
	}
	if _, isAdvised := g.lastAdvice(); isAdvised {
		choices = append(choices, choice{20, "paste"})
	}
	if rest := g.rest(); rest != "" {
		choices = append(choices, choice{20, rest})
	}
	if runs := g.runs(); len(runs) > 0 {
		choices = append(choices,
			choice{10, g.rollbackOf(oneOf(g, runs...))},
			choice{3, g.typed("run prune " + oneOf(g, "keep_backups=1", "keep_for=1s"))},
		)
	}
	return g.choose(choices)
}

// aging returns a command that makes one certificate of some masters due, or all of kubeadm's.
func (g *generator) aging(hosts string) string {
	return "age " + hosts + g.maybe(50, oneOf(g, "pki/apiserver.crt", "pki/etcd/peer.crt", "scheduler.conf", "admin.conf"))
}

func (g *generator) check() string {
	return g.typed("check" + g.maybe(20, "--limit="+oneOf(g, masters...)))
}

func (g *generator) ordinaryRun() string {
	run := g.choose([]choice{
		{8, g.run("renew")},
		{6, g.renew()},
		{2, g.run(fmt.Sprintf("renew names=[apiserver] add_sans=[api%d.example.com]", len(g.history)+1))},
		{2, "run classic"},
		{2, g.run(fmt.Sprintf("extend-ca %s ca_validity=%dd", g.cas, 5000+3500*len(g.history)))},
	})
	if g.percent(20) {
		return "warned " + run
	}
	return run
}

// typed returns a command as one of several people types it.
func (g *generator) typed(command string) string {
	if g.percent(25) {
		command = "elsewhere " + command
	}
	if g.percent(20) && os.Geteuid() == 0 {
		command = "sudo " + command
	}
	return command
}

// rest returns the last run that has changed something for the masters that its limit has left out, or "" if it had no limit.
func (g *generator) rest() string {
	for _, s := range slices.Backward(g.history) {
		if s.op == nil || !s.op.Changed() {
			continue
		}
		command, limit, isLimited := strings.Cut(s.command, " --limit=")
		if !isLimited {
			return ""
		}
		others := slices.DeleteFunc(slices.Clone(masters), func(master string) bool { return strings.Contains(limit, master) })
		return command + g.maybe(60, "--limit="+strings.Join(others, ","))
	}
	return ""
}
