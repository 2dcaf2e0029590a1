//go:build compat

package compat

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"certbook/lab/temporal"

	"github.com/stretchr/testify/require"
)

// fleetModule is the source of certbook-fleet.
const fleetModule = "cmd/certbook-fleet"

var replayHistories = sync.OnceValues(func() (string, error) {
	return tool(filepath.Join(checkout, fleetModule), "go", "test", "-count=1", "-v", "-run", "^TestReplay$", ".")
})

// TestTemporalHistories replays the histories that a release has recorded. They are frozen: a history that was
// recorded again would only show that today's code agrees with itself.
func TestTemporalHistories(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		names := map[string]string{} // of today's files, by their digests
		require.NoError(u, filepath.WalkDir(filepath.Join(checkout, fleetModule, "testdata"), func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				names[digestOf(read(u, name))] = e.Name()
			}
			return err
		}))
		results, err := replayHistories()
		require.NoError(u, err)
		for digest, original := range u.historiesOfTheRelease() {
			name, kept := names[digest]
			require.True(u, kept, "the history %s of %s was changed or removed; restore it from git", original, u.old.name)
			require.Contains(u, results, "--- PASS: TestReplay/"+name+" ")
		}
	})
}

func digestOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// historiesOfTheRelease returns the names of histories by their digests: those in the source of the release, and those
// that were recorded with its code afterwards. The file histories.sha256 lists the latter, as sha256sum prints them.
func (u *upgrade) historiesOfTheRelease() map[string]string {
	names := map[string]string{}
	for _, file := range glob(u, u.old.source, fleetModule, "testdata/*.json.gz") {
		names[digestOf(read(u, file))] = filepath.Base(file)
	}
	list, err := os.ReadFile(filepath.Join("testdata", u.old.name, "histories.sha256"))
	if !errors.Is(err, fs.ErrNotExist) {
		require.NoError(u, err)
	}
	for line := range strings.Lines(string(list)) {
		digest, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		names[digest] = name
	}
	return names
}

// buildFleet builds certbook-fleet from a source into a directory.
func buildFleet(source, dir string) error {
	program := filepath.Join(dir, "certbook-fleet")
	_, err := tool(filepath.Join(source, fleetModule), "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, ".")
	return err
}

var buildTodaysFleet = sync.OnceValue(func() error { return buildFleet(checkout, scratch) })

// fleetPrograms returns certbook-fleet of the release, and today's.
func (u *upgrade) fleetPrograms() (old, now version) {
	oldDir := cached(u.T, u.old.name+"-fleet", func(dir string) error { return buildFleet(u.old.source, dir) })
	require.NoError(u, buildTodaysFleet())
	old = version{name: u.old.name, program: filepath.Join(oldDir, "certbook-fleet")}
	now = version{name: u.now.name, program: filepath.Join(scratch, "certbook-fleet")}
	return old, now
}

// temporalServer starts a real server until the test ends, and returns its address.
func (u *upgrade) temporalServer() string {
	u.Helper()
	server, err := temporal.Start(u.Context(), u.dir, u.Output())
	require.NoError(u, err)
	u.Cleanup(server.Kill)
	return server.Address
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

// TestTemporalRollout replaces the worker on a real server while a rollout waits for an approval.
func TestTemporalRollout(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		old, now := u.fleetPrograms()
		u.sandbox("--fleet 2 --try")
		u.write("fleet.yaml", strings.Replace(fmt.Sprintf(twoClusters, ""), "{name: rest}", "{name: rest, approval: true}", 1))
		u.playbook(`{id: note, action: write-file, with: {dest: /etc/note, text: rolled out}}`)
		fleet := "fleet.yaml --address " + u.temporalServer()

		worker := u.worker(old, u.old, fleet)
		u.want(3, old, "start "+fleet+" --playbook own --wait")
		waiting := u.want(3, old, "status -o json "+fleet).stdout
		require.Equal(u, "approval", u.parseStatus(waiting).Rollout.Phase)
		require.NoError(u, os.Remove(u.path("box/c1/m3/etc/note"))) // A second run on the canary would write it again.
		worker.Stop()

		u.worker(now, u.now, fleet)
		status := u.want(3, now, "status -o json "+fleet).stdout
		u.keepsPrinted("the JSON of certbook-fleet status", u.fields(waiting), u.fields(status))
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

// TestTemporalHalt replaces the worker after a halt. The halt stands until it is dismissed.
func TestTemporalHalt(t *testing.T) {
	eachReleaseSince(t, "0.4.0", func(u *upgrade) {
		old, now := u.fleetPrograms()
		u.plainFleet(canaryFirst)
		u.write("own.yaml", writesAFile)
		u.makeHealthy("prod")
		fleet := "fleet.yaml --address " + u.temporalServer()
		start := "start " + fleet + " --playbook own --wait"

		worker := u.worker(old, u.old, fleet)
		u.want(5, old, start)
		halted := u.parseStatus(u.want(5, old, "status -o json "+fleet).stdout)
		worker.Stop()

		u.worker(now, u.now, fleet)
		require.Equal(u, halted, u.parseStatus(u.want(5, now, "status -o json "+fleet).stdout))
		u.want(5, now, start+" --restart")
		require.NoFileExists(u, u.path("prod/made"))

		u.want(3, now, start+" --dismiss dev") // The dismissed cluster still needs attention.
		finished := u.parseStatus(u.want(3, now, "status -o json "+fleet).stdout)
		require.Equal(u, "complete", finished.Rollout.Phase)
		require.FileExists(u, u.path("prod/made"))
	})
}

func TestTemporalCommandsAndFlags(t *testing.T) {
	withNewestRelease(t, func(u *upgrade) {
		old, now := u.fleetPrograms()
		require.Contains(u, u.keepsCommands("certbook-fleet", old, now), " approve")
	})
}
