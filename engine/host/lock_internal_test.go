package host

import (
	"bufio"
	"encoding/base64"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/stretchr/testify/require"

	"certbook/engine"
)

// TestLockWithoutSignOfLife starts a lock session without heartbeats: the host releases
// the lock, and the file says whose it was. An old sync, which affects all file
// systems, is never called.
func TestLockWithoutSignOfLife(t *testing.T) {
	h, err := Local(t.Context(), LocalOptions{Root: t.TempDir()})
	require.NoError(t, err)
	dir := h.Path(engine.LockDir)
	cmd := exec.Command("sh", "-c", lockScript, "sh", "", dir, "1", "1", `{"owner":"ann@ctl","run":"r1","playbook":"renew","pid":1,"since":"2026-01-01T00:00:00Z","changed":false}`, "")
	bin := t.TempDir()
	require.NoError(t, os.WriteFile(bin+"/sync", []byte("#!/bin/sh\n: >\"${0%/*}/called\"\n"), 0o700))
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	defer in.Close()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	said := &limitedBuffer{limit: maxErrorText}
	cmd.Stderr = said
	require.NoError(t, cmd.Start())
	first := make([]byte, len("locked\n"))
	_, err = io.ReadFull(out, first)
	require.NoError(t, err)
	require.Equal(t, "locked\n", string(first))
	require.Error(t, cmd.Wait())
	text, _ := said.close()
	require.Equal(t, "no heartbeat from the run's process\n", string(text))
	lock, err := h.ReadLock(t.Context())
	require.NoError(t, err)
	require.False(t, lock.Living)
	require.Equal(t, "r1", lock.Run)
	require.NoFileExists(t, bin+"/called")
}

// TestLockHoldStartsNothing checks that the question before each change, whether the lock is
// still held, starts no new process on the host.
func TestLockHoldStartsNothing(t *testing.T) {
	dir := t.TempDir()
	bin := t.TempDir()
	timeout, err := exec.LookPath("timeout")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(bin+"/timeout", []byte("#!/bin/sh\necho >>\"${0%/*}/started\"\nexec "+timeout+" \"$@\"\n"), 0o700))
	cmd := exec.Command("sh", "-c", lockScript, "sh", "", dir, "1", "60", "{}", "{}")
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	answers := bufio.NewReader(out)
	for _, step := range [][2]string{{"", "locked"}, {"hold", "alive"}, {"hold", "alive"}, {"hold", "alive"}, {"free", "freed"}} {
		if step[0] != "" {
			_, err = io.WriteString(in, step[0]+"\n")
			require.NoError(t, err)
		}
		answer, err := answers.ReadString('\n')
		require.NoError(t, err)
		require.Equal(t, step[1]+"\n", answer)
	}
	require.NoError(t, cmd.Wait())
	started, err := os.ReadFile(bin + "/started")
	require.NoError(t, err)
	require.Len(t, started, 1)
}

// TestLockSuspended checks that a controller does not rely on its lock after it was
// suspended.
func TestLockSuspended(t *testing.T) {
	h, err := Local(t.Context(), LocalOptions{Root: t.TempDir()})
	require.NoError(t, err)
	defer h.Close()
	held, err := h.Lock(t.Context(), engine.Holder{Owner: "ann@ctl", Run: "r1", Since: time.Now()}, nil)
	require.NoError(t, err)
	k := held.(*lockSession)
	require.NoError(t, k.Change(t.Context()))
	for _, slept := range []time.Duration{time.Hour, -time.Hour} { // a clock may also be set back
		k.lastAnswer = time.Now().Add(-slept)
		require.NoError(t, k.Change(t.Context()))
		require.Less(t, time.Since(k.lastAnswer), time.Minute, "it has asked the host")
		require.GreaterOrEqual(t, time.Since(k.lastAnswer), time.Duration(0))
	}
	require.NoError(t, os.Remove(h.Path(engine.LockFile)))
	require.ErrorContains(t, k.Change(t.Context()), "was removed or replaced", "before the next change, not some time later")
	require.ErrorContains(t, k.Check(t.Context()), "was removed or replaced", "once lost is lost")
	require.Error(t, k.Release(t.Context()))
}

func TestParseLock(t *testing.T) {
	const good = `{"owner":"ann@ctl","run":"r1","playbook":"renew","pid":1,"since":"2026-01-01T00:00:00Z","changed":false}`
	for content, known := range map[string]bool{
		good:               true,
		good + "\n":        true,
		good + "\n" + good: false,
		good + "x":         false,
		strings.Replace(good, "false}", `false,"later":1}`, 1):          true,
		strings.Replace(good, "ann", `\u001b[31mann`, 1):                false,
		strings.Replace(good, "ann", `\u202eann`, 1):                    false,
		strings.Replace(good, "ann@ctl", "", 1):                         false,
		strings.Replace(good, "r1", strings.Repeat("r", 201), 1):        false,
		strings.Replace(good, "r1", "x'; reboot #", 1):                  false,
		strings.Replace(good, "false", `false,"undoes":"$(reboot)"`, 1): false,
		strings.Replace(good, `"2026-01-01T00:00:00Z"`, "1", 1):         false,
		good + strings.Repeat(" ", maxLock):                             false,
		"":                                                              false,
		"null":                                                          false,
		"[]":                                                            false,
	} {
		lock, err := parseLock("left 1700000001.5 1700000000.25 " + base64.StdEncoding.EncodeToString([]byte(content)))
		require.NoError(t, err)
		require.Equal(t, known, lock.Owner != "", content)
		require.Equal(t, !known, lock.Changed, content)
		require.Equal(t, 1250*time.Millisecond, lock.Silence())
	}
	for _, line := range []string{"", "left", "left 1 2", "left 1 2 3 4", "gone 1 2 ", "left x 2 ", "held 1 y ", "left 99999999999999999 2 "} {
		_, err := parseLock(line)
		require.Error(t, err, line)
	}
	lock, err := parseLock("held 1 2 no-base64")
	require.NoError(t, err)
	require.Equal(t, engine.Lock{Holder: engine.Holder{Changed: true}, Living: true, Now: lock.Now, Seen: lock.Seen}, lock.Lock)
}

// TestReadLockNeedsFlock runs the script without flock.
func TestReadLockNeedsFlock(t *testing.T) {
	root := t.TempDir()
	script := strings.Replace(readLockScript, "PATH=$PATH:"+extraPath, "PATH="+root, 1)
	out, err := exec.Command("/bin/sh", "-c", script, "sh", "", root).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "flock is not installed on the host, and is needed for locks; install util-linux")
}

// FuzzParseLock parses arbitrary information about a lock. Everything that is shown is
// short and printable, and an invalid lock counts as one of an unknown owner that has
// started to make changes.
func FuzzParseLock(f *testing.F) {
	line := func(content string) string {
		return "left 1780315200.5 1780315190.25 " + base64.StdEncoding.EncodeToString([]byte(content))
	}
	f.Add(line(`{"owner":"ann@ctl","run":"r1","playbook":"renew","pid":1,"since":"2026-01-01T00:00:00Z","changed":false}`))
	f.Add(line(`{"owner":"\u001b[2J","run":"r1","since":"2026-01-01T00:00:00Z"}`))
	f.Add(line(`{"owner":"ann@ctl","run":"r1","since":"2026-01-01T00:00:00Z"} x`))
	f.Add(line(""))
	f.Add("held 99999999999999999999 -1 @@@")
	f.Add("held 1 2")
	f.Fuzz(func(t *testing.T, text string) {
		lock, err := parseLock(text)
		if err != nil {
			return
		}
		if lock.Owner == "" && (!lock.Changed || lock.Run != "") {
			t.Fatalf("%q: %+v", text, lock)
		}
		said := lock.String() + (&engine.LockedError{Lock: lock.Lock}).Error() + (&engine.AbandonedError{Lock: lock.Lock}).Error()
		if len(said) > 4000 || strings.ContainsFunc(said, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Fatalf("%q says %q", text, said)
		}
	})
}

func TestLinesOfTheLockScript(t *testing.T) {
	lines, wasFull := make(chan string, 1), false
	w := &lineWriter{to: lines, full: func() { wasFull = true }}
	write := func(text string) {
		wasFull = false
		_, err := w.Write([]byte(text))
		require.NoError(t, err)
	}

	write("loc")
	write("ked\n")
	require.False(t, wasFull)
	write("alive\n")
	require.True(t, wasFull, "nobody has received the first line")
	require.Equal(t, "locked", <-lines)

	write(strings.Repeat("x", base64.StdEncoding.EncodedLen(maxLock)))
	require.False(t, wasFull, "the largest lock file fits")
	write(strings.Repeat("x", maxLock))
	require.True(t, wasFull)
}
