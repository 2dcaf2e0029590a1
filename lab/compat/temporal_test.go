//go:build compat

package compat

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"certbook/lab/temporal"

	"github.com/stretchr/testify/require"
)

// fleetModule is the source of certbook-fleet.
const fleetModule = "cmd/certbook-fleet"

// TestTemporalHistories replays the histories that a release has recorded. They are frozen: a history that was
// recorded again would only show that today's code agrees with itself.
func TestTemporalHistories(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		names := map[string]string{} // of today's files, by their content
		require.NoError(u, filepath.WalkDir(filepath.Join(checkout, fleetModule, "testdata"), func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				names[read(u, name)] = e.Name()
			}
			return err
		}))
		results, err := tool(filepath.Join(checkout, fleetModule), "go", "test", "-count=1", "-v", "-run", "^TestReplay$", ".")
		require.NoError(u, err)
		for _, file := range glob(u, u.old.source, fleetModule, "testdata/*.json.gz") {
			name, kept := names[read(u, file)]
			require.True(u, kept, "the history %s of %s was changed or removed; restore it from git", filepath.Base(file), u.old.name)
			require.Contains(u, results, "--- PASS: TestReplay/"+name+" ")
		}
	})
}

// fleetPrograms returns certbook-fleet of the release, and today's.
func (u *upgrade) fleetPrograms() (old, now version) {
	build := func(v version, dir string) error {
		program := filepath.Join(dir, "certbook-fleet")
		_, err := tool(filepath.Join(v.source, fleetModule), "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, ".")
		return err
	}
	oldDir := cached(u.T, u.old.name+"-fleet", func(dir string) error { return build(u.old, dir) })
	require.NoError(u, build(u.now, u.dir))
	old = version{name: u.old.name, program: filepath.Join(oldDir, "certbook-fleet")}
	now = version{name: u.now.name, program: u.path("certbook-fleet")}
	return old, now
}

// worker starts a worker of certbook-fleet, which does its tasks with certbook of the same version.
func (u *upgrade) worker(fleet, certbook version, fleetAndServer string) *temporal.Process {
	u.Helper()
	cmd := u.command(fleet, "worker "+fleetAndServer+" --playbook ./own.yaml --certbook "+certbook.program)
	worker, err := temporal.Spawn(cmd, u.path("worker-"+fleet.name+".log"))
	require.NoError(u, err)
	u.Cleanup(worker.Stop)
	ctx, cancel := context.WithTimeout(u.Context(), 5*time.Minute)
	defer cancel()
	require.NoError(u, worker.Await(ctx, "msg=ready"))
	return worker
}

// TestTemporalRollout replaces the worker on a real server while a rollout waits for an approval. It also
// compares the commands of certbook-fleet.
func TestTemporalRollout(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		old, now := u.fleetPrograms()
		require.Contains(u, u.keepsCommands("certbook-fleet", old, now), " approve")

		server, err := temporal.Start(u.Context(), u.dir, u.Output())
		require.NoError(u, err)
		u.Cleanup(server.Kill)
		u.sandbox("--fleet 2 --try")
		u.write("fleet.yaml", strings.Replace(fmt.Sprintf(twoClusters, ""), "{name: rest}", "{name: rest, approval: true}", 1))
		u.playbook(`{id: note, action: write-file, with: {dest: /etc/note, text: rolled out}}`)
		fleet := "fleet.yaml --address " + server.Address

		worker := u.worker(old, u.old, fleet)
		u.want(3, old, "start "+fleet+" --playbook own --wait")
		waiting := u.want(3, old, "status -o json "+fleet).stdout
		require.Equal(u, "approval", u.parseStatus(waiting).Rollout.Phase)
		require.NoError(u, os.Remove(u.path("box/c1/m3/etc/note"))) // A second run on the canary would write it again.
		worker.Stop()

		u.worker(now, u.now, fleet)
		status := u.want(3, now, "status -o json "+fleet).stdout
		u.keeps("the JSON of certbook-fleet status", u.fields(waiting), u.fields(status))
		require.Equal(u, u.parseStatus(waiting), u.parseStatus(status))

		// A plan holds only for the version that made it, so today's plan needs an approval of its own.
		u.want(0, now, "approve "+fleet+" rest")
		u.want(3, now, "status --wait "+fleet)
		require.NoFileExists(u, u.path("box/c2/m1/etc/note"))
		u.want(0, now, "approve "+fleet+" rest")
		finished := u.parseStatus(u.want(0, now, "status --wait -o json "+fleet).stdout)
		require.Equal(u, u.parseStatus(waiting).Rollout.ID, finished.Rollout.ID)
		require.Equal(u, "rolled out", read(u, u.dir, "box/c2/m3/etc/note"))
		require.NoFileExists(u, u.path("box/c1/m3/etc/note"))
	})
}
