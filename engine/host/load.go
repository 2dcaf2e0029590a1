package host

import (
	"context"
	"fmt"
	"io"
	"slices"
)

// A playbook's command may search the command lines of all processes, as pgrep -f and pkill -f do. It must find no word
// of Certbook's scripts there, and none of their arguments. So whatever runs beside it is hidden: its wrapper, the
// persistent shells, and the holder of the lock. Their command line is load.sh, which reads the rest from standard input.
//
// Certbook's own commands are not hidden, because sudo logs command lines. They end before the next step begins.

// scriptCall is a script with its arguments, apart from the first one, which is SAY of ready.sh.
type scriptCall struct {
	text     string
	args     []string
	isHidden bool
}

// argv returns the program that runs the script. It has to get input first.
func (c scriptCall) argv(printsReady bool) []string {
	if c.isHidden {
		return []string{"sh", "-c", loadScript, "sh", readyArg(printsReady)}
	}
	return slices.Concat([]string{"sh", "-c", c.text, "sh", readyArg(printsReady)}, c.args)
}

// input returns what the program of argv reads before the script's own input.
func (c scriptCall) input() string {
	if !c.isHidden {
		return ""
	}
	return withSize("{ " + c.commands() + "}") // The braces keep a shell from running a text that was cut off.
}

// commands returns the text with which a shell that is already running runs the script.
func (c scriptCall) commands() string {
	return "set -- '' " + quote(c.args) + "\n" + c.text
}

// withSize returns a text as load.sh reads it.
func withSize(text string) string { return fmt.Sprintf("%d\n%s", len(text), text) }

// after returns a feed that writes a text, and then what f writes. f may be nil.
func (f feed) after(text string) feed {
	if text == "" {
		return f
	}
	return func(w io.Writer, done <-chan struct{}) error {
		if _, err := io.WriteString(w, text); err != nil || f == nil {
			return err
		}
		return f(w, done)
	}
}

// endShellAhead ends the only shell that is not hidden, because its command line has the requests of
// SSHOptions.Expect. Those that it has not answered yet are made again when they are needed.
func (h *Host) endShellAhead(ctx context.Context) {
	if h.shellAhead == nil {
		return
	}
	h.shellAhead.stop()
	select {
	case <-h.shellAhead.ended:
	case <-ctx.Done():
	}
}
