//go:build !linux

package host

// watchTerminal is for Linux, which shows the states of processes in /proc.
func watchTerminal(int, func()) (stop func()) { return func() {} }
