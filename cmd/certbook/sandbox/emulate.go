package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Emulate runs one of the emulated commands for the master at CERTBOOK_ROOT and returns
// its exit status.
func Emulate(name string, args []string, in io.Reader, out, errs io.Writer) int {
	root := os.Getenv("CERTBOOK_ROOT")
	if root == "" {
		fmt.Fprintln(errs, "demo: CERTBOOK_ROOT is not set; this command is for certbook demo")
		return 1
	}
	var err error
	switch name {
	case "component":
		if len(args) != 2 {
			err = errors.New("want a manifest and since when it runs")
			break
		}
		var since time.Time
		if since, err = time.Parse(time.RFC3339, args[1]); err == nil {
			err = component(root, args[0], since, in)
		}
	case "confine":
		code, err := confine(root, args, in, out, errs)
		if err != nil {
			fmt.Fprintln(errs, err)
			return 1
		}
		return code
	default:
		err = call{root: root, args: args, in: in, out: out, errs: errs}.run(name)
	}
	if status, ok := errors.AsType[exitStatus](err); ok {
		return int(status)
	}
	if err != nil {
		fmt.Fprintf(errs, "%s (emulated): %v\n", name, err)
		return 1
	}
	return 0
}
