package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"certbook/engine/script"
)

// The commands of users' steps are confined to their simulated master: its root directory is their "/", and
// they borrow only programs and libraries from this machine, read-only. This guards against mistakes in a
// rehearsal. It is no barrier against a malicious playbook, and the network stays that of this machine.

const (
	// confineProgram is the file below a master's root with which package host starts such commands.
	confineProgram = ".sandbox/confine"

	// machineDir is where a confined command finds the files of this machine, read-only.
	machineDir = "/.sandbox/machine"

	// machineEnv has the value machineDir for confined commands, and is not set for others.
	machineEnv = "CERTBOOK_MACHINE"
)

// borrowedDirs are the directories of this machine that programs need. A confined command sees them together
// with the master's own files there.
var borrowedDirs = []string{
	"/usr", "/bin", "/sbin", "/lib", "/lib64", "/nix",
	"/etc/alternatives", "/etc/ssl/certs", "/etc/pki/tls/certs", "/etc/pki/ca-trust", "/etc/crypto-policies",
}

// borrowedFiles are the files of this machine that programs need. Each master gets a copy.
var borrowedFiles = []string{
	"/etc/passwd", "/etc/group", "/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/ld.so.cache",
	"/etc/ssl/openssl.cnf", "/etc/pki/tls/openssl.cnf",
}

// usualDirs are on every master, so commands expect them.
var usualDirs = []string{"/dev", "/proc", "/tmp", "/home", "/opt", "/srv", "/var/tmp", "/var/log", "/var/backups"}

// prepareConfinement installs confineProgram. It also creates the mount points and copies the borrowedFiles,
// so that confining a command leaves no trace on the master.
func prepareConfinement(root, program string) error {
	text := fmt.Sprintf("#!/bin/sh\n# Runs a command inside this simulated master.\nexec %s demo-emulate confine \"$@\"\n", script.Quote(program))
	if err := write(root, confineProgram, []byte(text), 0o755); err != nil {
		return err
	}
	sandboxDir, err := filepath.EvalSymlinks(filepath.Dir(root))
	if err != nil {
		return err
	}
	for _, dir := range slices.Concat(usualDirs, presentDirs(), []string{machineDir, sandboxDir}) {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	for _, name := range borrowedFiles {
		data, err := os.ReadFile(name)
		if err != nil {
			continue // Programs on this machine do without it, too.
		}
		if err := write(root, name, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// presentDirs returns the borrowedDirs that this machine has.
func presentDirs() []string {
	return slices.DeleteFunc(slices.Clone(borrowedDirs), func(dir string) bool { return !isDir(dir) })
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}
