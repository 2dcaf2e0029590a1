//go:build unix

// Command measure runs a program, and writes three numbers to a file: its wall time and its CPU time in
// nanoseconds, and its peak memory in KiB.
//
// Linux counts the memory that a process had before exec, which is that of its parent. So a large test process
// cannot measure its own children, and starts them through this small one.
//
// usage: measure FILE PROGRAM [ARGUMENT ...]
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: measure FILE PROGRAM [ARGUMENT ...]")
		os.Exit(2)
	}
	if err := measure(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "measure:", err)
		os.Exit(1)
	}
}

func measure(file string, argv []string) error {
	cmd := exec.CommandContext(context.Background(), argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	began := time.Now()
	if err := cmd.Run(); err != nil {
		return err
	}
	wall := time.Since(began)
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	usage, isKnown := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	if !isKnown {
		return errors.New("this system does not report the memory of a process")
	}
	return os.WriteFile(file, fmt.Appendln(nil, wall.Nanoseconds(), cpu.Nanoseconds(), usage.Maxrss), 0o600)
}
