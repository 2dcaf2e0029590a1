//go:build full

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/lab/temporal"
)

const (
	noWaves  = "clusters: [{inventory: c1/inventory.yaml}, {inventory: c2/inventory.yaml}]\n"
	waves    = "waves: [{name: canary, selector: {name: c1}}, {name: rest}]\n"
	twoWaves = noWaves + waves
	onlyC2   = "clusters: [{inventory: c2/inventory.yaml}]\nwaves: [{name: rest}]\n"
	closedC1 = "clusters: [{inventory: c1/inventory.yaml, overlays: [closed.yaml]}, {inventory: c2/inventory.yaml}]\nretries: 0\n" + waves

	// The run on c2 waits at a gate.
	threeWaves = `clusters:
- {inventory: c1/inventory.yaml}
- {inventory: c2/inventory.yaml, overlays: [gate.yaml]}
- {inventory: c3/inventory.yaml}
waves: [{selector: {name: c1}}, {selector: {name: c2}, soak: 1s}, {name: rest}]
`
)

// Each playbook writes one of these files on m1. A process reads sa.key only when it starts, so a test can put it back.
var written = map[string]string{"good": "/etc/motd", "bad": "/etc/kubernetes/pki/sa.key"}

// sequences are what people do with a fleet. Both programs must behave in the same way.
var sequences = map[string]func(p *player){
	"a retry without records stops at the broken canary": func(p *player) {
		p.write(p.file, twoWaves)
		p.rollOut(5, "bad")
		p.loseRecords()
		require.Contains(p, p.rollOut(5, "bad"), "--dismiss c1")
		p.requireChanged("bad", "c1")
		p.rollOut(3, "good", "--dismiss", "c1")
		p.requireChanged("good", "c1 c2")
	},
	"a fleet without waves stops after one cluster": func(p *player) {
		p.write(p.file, noWaves)
		p.rollOut(5, "bad")
		p.loseRecords()
		p.rollOut(5, "bad")
		p.requireChanged("bad", "c2") // It expires first.
	},
	"production waits for a postponed canary": func(p *player) {
		p.write(p.file, closedC1)
		require.Contains(p, p.rollOut(3, "good"), "The later waves wait")
		p.requireChanged("good", "")
		p.rollOut(3, "good", "--dismiss", "c1")
		p.requireChanged("good", "c2")
	},
	"a canary that was rolled back cannot be left out": func(p *player) {
		p.write(p.file, twoWaves)
		p.rollOut(5, "bad")
		p.rollBackCanary()
		p.write(p.file, onlyC2)
		_, output := p.tryRollOut("bad")
		require.Contains(p, output, "--dismiss c1")
		p.requireChanged("bad", "")
		p.rollOut(5, "bad", "--dismiss", "c1")
		p.requireChanged("bad", "c2")
	},
	"a canary is rolled back while a later wave is at work": func(p *player) {
		p.write(p.file, threeWaves)
		gate := filepath.Join(p.dir, "c2/m1/gate") // Commands start in the root of their host.
		require.NoError(p, syscall.Mkfifo(gate, 0o600))
		defer os.Remove(gate)
		const overlay = `{version: 1, name: gate, insert: [{after: write, steps: [{id: gate, action: run-command, with: {argv: [cat, gate], harmless: true}}]}]}`
		require.NoError(p, os.WriteFile("gate.yaml", []byte(overlay), 0o600))
		go func() {
			writer, err := os.OpenFile(gate, os.O_WRONLY, 0) // This waits until the run on c2 reads.
			if assert.NoError(p, err) {
				defer writer.Close()
				p.rollBackCanary()
			}
		}()
		p.rollOut(1, "good")
		p.requireChanged("good", "c2")
	},
}

// player plays a sequence with one of the programs, on sandboxes that all sequences share.
type player struct {
	*world
	dir, runDir, certbook string
	withTemporal          bool
}

func TestSequences(t *testing.T) {
	server := sharedServer(t)
	dir, certbook := filepath.Join(t.TempDir(), "fleet"), filepath.Join(t.TempDir(), "certbook")
	out, err := exec.Command("go", "build", "-C", "../certbook", "-ldflags=-w", "-o", certbook).CombinedOutput()
	require.NoError(t, err, "%s", out)
	boxes, err := temporal.Spawn(exec.Command(certbook, "demo", "--fleet", "3", "--try", "--keep", dir), dir+".log")
	require.NoError(t, err)
	t.Cleanup(boxes.Stop)
	ctx, cancel := context.WithTimeout(t.Context(), longEnough)
	defer cancel()
	require.NoError(t, boxes.Await(ctx, "Ctrl-C"))
	t.Setenv("CERTBOOK_SANDBOX", dir)
	t.Chdir(dir)

	const playbook = `{version: 1, name: p, vars: {closed: false}, plays: [{name: one, hosts: m1, steps: [
  {id: window, action: postpone, when: vars.closed, with: {reason: closed}},
  {id: write, action: write-file, with: {dest: %s, text: new}}]}]}`
	for name, file := range written {
		require.NoError(t, os.WriteFile(name+".yaml", fmt.Appendf(nil, playbook, file), 0o600))
	}
	require.NoError(t, os.WriteFile("closed.yaml", []byte("{version: 1, name: closed, vars: {closed: true}}"), 0o600))

	for name, play := range sequences {
		for _, program := range []string{"certbook fleet", "certbook-fleet"} {
			t.Run(name+"/"+program, func(t *testing.T) {
				runDir, err := os.MkdirTemp(dir, "runs-")
				require.NoError(t, err)
				p := &player{world: newWorld(t, server, ""), dir: dir, runDir: runDir, certbook: certbook}
				p.file = filepath.Join(dir, "fleet.yaml")
				p.write(p.file, twoWaves)
				t.Cleanup(p.restore)
				if p.withTemporal = program == "certbook-fleet"; p.withTemporal {
					p.startWorker()
				}
				play(p)
			})
		}
	}
}

func (p *player) startWorker() {
	args := []string{"worker", p.file, "--address", p.address, "--run-dir", p.runDir, "--certbook", p.certbook}
	args = append(args, "--playbook", "./good.yaml", "--playbook", "./bad.yaml")
	ready, ended := make(chan struct{}), make(chan int, 1)
	log := watcher{"msg=ready", func() { close(ready) }}
	go func() { ended <- run(p.Context(), args, log, log) }()
	p.Cleanup(func() { require.Zero(p, receive(p.T, ended)) })
	receive(p.T, ready)
}

func (p *player) tryRollOut(playbook string, flags ...string) (code int, output string) {
	if p.withTemporal {
		return p.try("start", append(flags, "--playbook", playbook, "--wait")...)
	}
	args := append([]string{"fleet", "run", p.file, "./" + playbook + ".yaml", "--yes", "--run-dir", p.runDir}, flags...)
	cmd := exec.CommandContext(p.Context(), p.certbook, args...)
	out, _ := cmd.CombinedOutput() // The exit code tells of any error.
	return cmd.ProcessState.ExitCode(), string(out)
}

func (p *player) rollOut(want int, playbook string, flags ...string) string {
	p.Helper()
	code, output := p.tryRollOut(playbook, flags...)
	require.Equal(p, want, code, output)
	return output
}

// rollBackCanary undoes the only run on c1.
func (p *player) rollBackCanary() {
	const script = `"$0" rollback "$1"/2* --run-dir "$1" --yes --set restart=none --set verify_served=false`
	out, err := exec.Command("sh", "-c", script, p.certbook, filepath.Join(p.runDir, "fleets", p.name, "clusters", "c1")).CombinedOutput()
	assert.NoError(p, err, "%s", out)
}

// loseRecords removes all that the controller has stored, except the lock that makes a worker the one of its site.
func (p *player) loseRecords() {
	for _, name := range []string{"clusters", "rollouts", "clusters.json", "../.directories.json"} {
		require.NoError(p, os.RemoveAll(filepath.Join(p.runDir, "fleets", p.name, name)))
	}
}

func (p *player) has(playbook, cluster string) bool {
	text, _ := os.ReadFile(filepath.Join(p.dir, cluster, "m1", written[playbook])) // It may not exist.
	return string(text) == "new"
}

// requireChanged takes the names of the clusters that must have the change of a playbook. No other may have it.
func (p *player) requireChanged(playbook, want string) {
	p.Helper()
	var changed []string
	for _, cluster := range []string{"c1", "c2", "c3"} {
		if p.has(playbook, cluster) {
			changed = append(changed, cluster)
		}
	}
	require.Equal(p, want, strings.Join(changed, " "))
}

// restore undoes what the playbooks have done.
func (p *player) restore() {
	for _, cluster := range []string{"c1", "c2", "c3"} {
		key, err := os.ReadFile(filepath.Join(p.dir, cluster, "m2", written["bad"]))
		require.NoError(p, err)
		require.NoError(p, os.WriteFile(filepath.Join(p.dir, cluster, "m1", written["bad"]), key, 0o600))
		require.NoError(p, os.RemoveAll(filepath.Join(p.dir, cluster, "m1", written["good"])))
	}
}
