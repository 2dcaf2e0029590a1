package host

import (
	"fmt"
	"io"
	"os/exec"
	"sync"

	"certbook/engine/system"
)

// If Certbook is killed, a playbook's command must not go on, because a resumed run may start it a second time.
// Over SSH and sudo, the wrapper ends the command. A local command has no wrapper, so one process watches them all.
// It reads a pipe, which the kernel closes however Certbook ends.

// orphanWatcher starts that process, and returns its pipe.
var orphanWatcher = sync.OnceValue(func() io.Writer {
	watcher := exec.Command("sh", "-c", fromEnvScript)
	watcher.Dir = "/"
	watcher.Env = append(environment(), "script="+orphansScript)
	watcher.SysProcAttr = system.OwnGroup(false)
	pipe, err := watcher.StdinPipe()
	if err != nil || watcher.Start() != nil {
		return io.Discard // The container image has no shell, and its commands end with the container.
	}
	return pipe
})

// endWithCertbook tells the watcher of a program that has started. The caller calls release when it has ended.
func endWithCertbook(mark, process, note string) (release func()) {
	fmt.Fprintln(orphanWatcher(), mark, process, note)
	return func() { fmt.Fprintln(orphanWatcher(), mark) }
}
