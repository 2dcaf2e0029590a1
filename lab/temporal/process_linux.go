package temporal

import "syscall"

// withParent ends a program when the one that has started it dies, as a test does at its timeout.
func withParent() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
