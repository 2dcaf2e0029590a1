package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"certbook/actions/kube"
)

// procDir returns the directory that describes a process in a master's /proc.
func (k *kubelet) procDir(pid int) string { return filepath.Join(k.root, "proc", strconv.Itoa(pid)) }

// showProcesses describes the components in the master's /proc, as Linux would describe the real ones. Only a
// master whose crictl was removed needs that.
func (k *kubelet) showProcesses(manifests []string) error {
	if _, err := os.Stat(filepath.Join(k.root, "usr/bin/crictl")); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, file := range manifests {
		data, _ := os.ReadFile(file) // It may just have been moved out.
		m, err := kube.ParseManifest(file, data)
		if cmd := k.running[m.Component]; err == nil && cmd != nil {
			if err := k.showProcess(cmd.Process.Pid, m); err != nil {
				return err
			}
		}
	}
	return nil
}

func (k *kubelet) showProcess(pid int, m kube.Manifest) error {
	dir := k.procDir(pid)
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	const longestName = 15
	if err := write(dir, "comm", []byte(m.Component[:min(len(m.Component), longestName)]+"\n"), 0o644); err != nil {
		return err
	}
	if err := write(dir, "cmdline", []byte(m.Component+"\x00"+strings.Join(m.Args, "\x00")+"\x00"), 0o644); err != nil {
		return err
	}
	// The state and the start are those of the real process.
	return os.Symlink(filepath.Join("/proc", strconv.Itoa(pid), "stat"), filepath.Join(dir, "stat"))
}
