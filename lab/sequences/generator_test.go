//go:build linux && full

package sequences

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"certbook/lab/sequences/internal/judge"
)

// generator chooses the next command by what has happened so far. Uniform choices would rarely
// finish a rotation within eight commands, so a sequence concentrates on one authority, and
// prefers the commands that lead on from its present stage.
type generator struct {
	*cluster
	random  *rand.Rand
	subject judge.Authority
	cas     string // the variable for rotate-ca and extend-ca
	manual  bool   // The runs have restart=none.
	spared  string // This master is never restored.

	isOrdinary bool // The sequence has no damage and no rotation.
}

// issued are the certificates of each authority: kubeadm's name, and the file below /etc/kubernetes.
var issued = map[string][]struct{ name, file string }{
	"ca": {
		{"apiserver", "pki/apiserver.crt"}, {"apiserver-kubelet-client", "pki/apiserver-kubelet-client.key"},
		{"admin.conf", "admin.conf"}, {"scheduler.conf", "scheduler.conf"},
	},
	"etcd-ca": {
		{"etcd-peer", "pki/etcd/peer.crt"}, {"etcd-server", "pki/etcd/server.key"},
		{"apiserver-etcd-client", "pki/apiserver-etcd-client.crt"}, {"etcd-healthcheck-client", "pki/etcd/healthcheck-client.crt"},
	},
	"front-proxy-ca": {{"front-proxy-client", "pki/front-proxy-client.crt"}},
	"sa":             {{"controller-manager.conf", "controller-manager.conf"}},
}

func newGenerator(c *cluster, seed uint64) *generator {
	g := &generator{cluster: c, random: rand.New(rand.NewPCG(seed, 0))}
	g.subject = judge.Authorities[seed%uint64(len(judge.Authorities))]
	g.cas = "cas=[" + g.subject.Name + "]"
	if g.subject.Name == "sa" {
		g.cas = "cas=[front-proxy-ca]"
	} else if g.percent(8) {
		g.cas = "cas=[ca,etcd-ca,front-proxy-ca]"
	}
	g.manual = g.percent(100 - *restarts)
	g.spared = oneOf(g, masters...)
	g.isOrdinary = seed%5 >= 2
	return g
}

func oneOf[T any](g *generator, list ...T) T { return list[g.random.IntN(len(list))] }

func (g *generator) percent(chance int) bool { return g.random.IntN(100) < chance }

// maybe returns a word with a space in front, or nothing.
func (g *generator) maybe(chance int, word string) string {
	if g.percent(chance) {
		return " " + word
	}
	return ""
}

// choice is a command, and how likely it is compared with the others.
type choice struct {
	weight  int
	command string
}

func (g *generator) choose(choices []choice) string {
	total := 0
	for _, c := range choices {
		total += c.weight
	}
	n := g.random.IntN(total)
	for _, c := range choices {
		if n -= c.weight; n < 0 {
			return c.command
		}
	}
	return ""
}

// next returns the next command.
func (g *generator) next() string {
	if g.isOrdinary {
		return g.nextOrdinary()
	}
	last := len(g.history)
	if last == 0 && g.subject.Name != "sa" && g.percent(25) {
		return fmt.Sprintf("service %s %s", oneOf(g, masters...), g.subject.Name)
	}
	unfinished := g.unfinished()
	if g.mayNeedRepair() && g.percent(40) {
		return g.singleRepair()
	}
	if unfinished > 0 && (unfinished == last && g.percent(80) || g.percent(50)) {
		return g.choose([]choice{{3, fmt.Sprintf("resume %d", unfinished)}, {1, g.rollbackOf(unfinished)}})
	}
	command := g.choose(slices.Concat(g.rotationChoices(), g.otherChoices()))
	for tries := 0; g.isPointless(command) && tries < 20; tries++ {
		command = g.choose(slices.Concat(g.rotationChoices(), g.otherChoices()))
	}
	if isEvent(command) || command == "check" {
		return command
	}
	if unfinished > 0 {
		command += " --break-lock"
	}
	if strings.HasPrefix(command, "run ") {
		command = g.circumstances(command)
	}
	if g.percent(14) {
		command = fmt.Sprintf("kill %d %s", 1+g.random.IntN(oneOf(g, 4, 12, 40)), command)
	}
	return command
}

// mayNeedRepair reports whether the last command has left something that a repair could take for its business.
func (g *generator) mayNeedRepair() bool {
	if len(g.history) == 0 {
		return false
	}
	last := g.history[len(g.history)-1]
	hasRotatedOrFailed := last.op != nil && last.op.Changed() && (last.op.Rotates || last.exit != 0)
	return last.exit == killed || isDamage(last.command) || hasRotatedOrFailed
}

// singleRepair returns one repair, with a random limit, overlay and interruption.
func (g *generator) singleRepair() string {
	command := "once repair" + g.maybe(45, "--limit="+oneOf(g, "m1", "m2", "m1,m3", "!m1", "!m2", "!m3"))
	command = oneOf(g, "", "", "frozen ", "window "+oneOf(g, masters...)+" ") + command
	if g.percent(20) {
		command = fmt.Sprintf("kill %d %s", 1+g.random.IntN(6), command)
	}
	return command
}

// circumstances adds to a run what a site may do with any playbook.
func (g *generator) circumstances(run string) string {
	isRotation, prunes := strings.Contains(run, " rotate-"), strings.Contains(run, " prune")
	limits := 20
	if isRotation {
		limits = 4 // A rotation refuses to leave out a master.
	}
	switch {
	case g.off != "" && g.percent(70):
		run += " --limit=!" + g.off
	case g.percent(limits):
		run += " --limit=" + oneOf(g, "m1", "m2", "m3", "m1,m3", "m2,m3")
	}
	if g.service != "" && !prunes && g.percent(70) {
		run = "listed " + run
	}
	if !prunes && g.percent(14) {
		at := oneOf(g, masters...)
		if isRotation {
			at += oneOf(g, "", "-trust", "-sign", "-drop")
		}
		run = fmt.Sprintf("window %s %s", at, run)
	}
	if g.percent(12) {
		run = "elsewhere " + run
	}
	return run
}

// restoration returns a command that restores one or two masters from any earlier moment.
func (g *generator) restoration() string {
	others := slices.DeleteFunc(slices.Clone(masters), func(master string) bool { return master == g.spared })
	hosts := oneOf(g, others[0], others[1], strings.Join(others, ","))
	return fmt.Sprintf("restore %s %d%s", hosts, 1+g.random.IntN(max(1, len(g.history))), g.maybe(40, "etc"))
}

// isPointless reports whether Certbook has refused a command, and nothing has changed since.
func (g *generator) isPointless(command string) bool {
	for _, s := range slices.Backward(g.history) {
		if s.op == nil || s.op.Changed() {
			break
		}
		if strings.HasSuffix(s.command, command) {
			return true
		}
	}
	return false
}

// unfinished returns the number of the last command that has started a run, if that was killed, or else 0.
func (g *generator) unfinished() int {
	for i, s := range slices.Backward(g.history) {
		if s.exit == killed {
			return i + 1
		}
		if s.run != "" {
			break
		}
	}
	return 0
}

func (g *generator) rotationChoices() []choice {
	stage := func(name string) string {
		if g.subject.Name == "sa" {
			return g.run("rotate-sa-key stage=" + name)
		}
		return g.run("rotate-ca " + g.cas + " stage=" + name)
	}
	switch g.judge.Stage(g.subject) {
	case judge.TrustsBoth:
		return []choice{{45, stage("sign")}, {6, stage("back")}, {1, stage("drop")}}
	case judge.SignsWithNew:
		return []choice{{40, stage("drop")}, {7, stage("back")}, {2, stage("sign")}}
	}
	return []choice{{28, stage("sign")}, {12, stage("trust")}, {1, stage("drop")}, {1, stage("back")}}
}

func (g *generator) otherChoices() []choice {
	renewals, rollbacks, losses, repairs, returns := 6, 0, 4, 1, 0
	if len(g.history) == 0 {
		renewals = 50
		losses = 2
	}
	if len(g.runs()) > 0 {
		rollbacks = 10
	}
	if g.judge.Dropped() > 0 {
		rollbacks = 40
	}
	if g.judge.Stage(g.subject) != judge.NotRotating {
		losses = 22
	}
	if slices.ContainsFunc(g.history, func(s *step) bool { return s.op == nil && isDamage(s.command) }) {
		losses /= 2
		repairs = 12
	}
	if len(g.moved) > 0 {
		returns = 14
	}
	choices := []choice{
		{renewals, g.renew()},
		{renewals / 3, g.run(fmt.Sprintf("renew names=[apiserver] add_sans=[api%d.example.com]", len(g.history)+1))},
		{2 + renewals/4, g.run(fmt.Sprintf("extend-ca %s ca_validity=%dd", g.cas, 5000+min(3500*len(g.history), 30000)))},
		{repairs, g.run("restore-ca names=[" + g.certificate() + "] cas=[" + g.subject.Name + "]" + g.maybe(40, "from="+oneOf(g, masters...)))},
		{min(5, 2*len(g.history)), "run prune " + oneOf(g, "keep_backups=1", "keep_for=1s")},
		{losses, g.loss()},
		{returns, "return"},
		{min(8, 4*len(g.history)), "check"},
	}
	if slices.ContainsFunc(g.history, func(s *step) bool { return s.op != nil && s.op.Rotates && s.op.Changed() }) {
		choices = append(choices, choice{20, g.restoration()})
	} else if len(g.history) > 0 {
		choices = append(choices, choice{3, g.restoration()})
	}
	switch offAt := slices.IndexFunc(g.history, func(s *step) bool { return strings.HasPrefix(s.command, "off ") }); {
	case offAt < 0:
		choices = append(choices, choice{4, "off " + oneOf(g, masters...)})
	case g.off != "" && offAt < len(g.history)-1: // The master has missed at least one command.
		choices = append(choices, choice{50, "on"})
	}
	if runs := g.runs(); len(runs) > 0 {
		choices = append(choices, choice{rollbacks, g.rollbackOf(oneOf(g, runs...))})
	}
	return choices
}

func isDamage(event string) bool {
	verb, _, _ := strings.Cut(event, " ")
	return slices.Contains([]string{"lose", "move", "restore"}, verb)
}

// run returns the command that runs a playbook.
func (g *generator) run(playbook string) string {
	if g.manual {
		playbook += " restart=none verify_served=false"
	}
	return "run " + playbook
}

// certificate returns the name of a certificate that the subject has issued.
func (g *generator) certificate() string { return oneOf(g, issued[g.subject.Name]...).name }

func (g *generator) renew() string {
	return g.run("renew force=true" + g.maybe(60, "names=["+g.certificate()+"]") + g.maybe(15, "signer=certbook"))
}

// runs returns the numbers of the commands whose runs can be rolled back. The more a rollback
// could break, the more often its number is in the list.
func (g *generator) runs() []int {
	var numbers []int
	for i, s := range g.history {
		times := 0
		switch {
		case s.run == "":
		case !s.op.Changed():
			times = 1
		case s.op.Rotates:
			times = 3
		default:
			times = 9
		}
		numbers = append(numbers, slices.Repeat([]int{i + 1}, times)...)
	}
	return numbers
}

func (g *generator) rollbackOf(number int) string {
	command := fmt.Sprintf("rollback %d", number)
	if g.history[number-1].op.Rotates {
		return command + g.maybe(30, "--force")
	}
	command += g.maybe(70, "--force")
	if g.manual {
		return command + " restart=none verify_served=false"
	}
	return command + g.maybe(30, "health_gate=false")
}

// loss returns a command that loses or moves a file of the subject, most often its key.
func (g *generator) loss() string {
	file := g.choose([]choice{
		{6, g.subject.Key},
		{2, g.subject.Trusted},
		{2, oneOf(g, issued[g.subject.Name]...).file},
	})
	hosts := oneOf(g, "m1", "m2", "m3", "m1,m2", "m1,m2,m3", "m1,m2,m3", "m1,m2,m3")
	return fmt.Sprintf("%s %s %s", oneOf(g, "lose", "lose", "move", "move", "link"), hosts, strings.TrimPrefix(file, "etc/kubernetes/"))
}
