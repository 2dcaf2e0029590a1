package clitest

import (
	"fmt"
	"os"
	"strconv"
	"syscall"

	"certbook/cmd/internal/cli"
	"certbook/engine"
)

// killedAtPoint is the program certbook-mortal. It kills itself at the point whose number is in
// CERTBOOK_TEST_DIES_AT, and lists the points that it passes in the file CERTBOOK_TEST_POINTS.
func killedAtPoint() int {
	at, _ := strconv.Atoi(os.Getenv("CERTBOOK_TEST_DIES_AT"))
	n := 0
	point := func(name string) {
		n++
		if file := os.Getenv("CERTBOOK_TEST_POINTS"); file != "" {
			f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
			if err == nil {
				fmt.Fprintln(f, name)
				f.Close()
			}
		}
		if n == at {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}
	return runAltered(os.Args[1:], func(r *engine.Runner) { mark(r, point) })
}

// cutShort is the program certbook-cut. It has two more arguments in front, such as "kill" and
// "step-started m1/renew". Right before that event it kills itself, or with "stop" acts as after Ctrl-C.
func cutShort() int {
	how, at := os.Args[1], os.Args[2]
	return runAltered(os.Args[3:], func(r *engine.Runner) {
		emit, stop := r.Emit, make(chan struct{})
		r.Stop, r.Emit = stop, func(e engine.Event) error {
			if EventName(e) == at && how == "stop" {
				close(stop)
			} else if EventName(e) == at {
				_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
				select {}
			}
			return emit(e)
		}
	})
}

// runAltered runs a command line on the streams of this process, with a runner that alter has changed.
func runAltered(args []string, alter func(*engine.Runner)) int {
	return cli.Invocation{Args: args, In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Alter: alter}.Run()
}

// EventName names an event as certbook-cut expects it, such as "step-started m1/renew".
func EventName(e engine.Event) string { return fmt.Sprintf("%s %s/%s", e.Kind, e.Host, e.Step) }
