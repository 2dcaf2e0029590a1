package cli

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// stopSignals returns the signals that stop a run. SIGHUP, which is sent when the terminal is
// closed, is left out if the program was started to survive that, as by nohup.
func stopSignals() []os.Signal {
	list := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
	if signal.Ignored(syscall.SIGHUP) {
		list = slices.DeleteFunc(list, func(s os.Signal) bool { return s == syscall.SIGHUP })
	}
	return list
}

// untilSignal returns a context that these signals cancel, for operations that can stop at any
// point, such as a prompt.
func untilSignal(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, stopSignals()...)
}

// surviveSIGPIPE lets the program continue when nobody reads its output any more, as after
// `certbook run --yes 2>&1 | head`. That output is lost, but the log has it. The signal is
// caught, not ignored, as child processes would inherit that.
func surviveSIGPIPE() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
