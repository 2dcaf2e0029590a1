package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Of the units of a master, only the kubelet does anything. The others have a state, but no process. The
// sandbox cannot know which units a site has, so it starts, stops and reloads any that it is asked to.

// usualUnits are running on every master. The examples of the manual use them.
var usualUnits = []string{"kubelet", "haproxy", "keepalived"}

const (
	// unitLog has a line for each unit that was started, stopped or reloaded.
	unitLog = "run/demo/systemctl.log"

	// stopped is the content of the state file of a unit that does not run. Otherwise that file has the ID
	// of the invocation, and the uptime at its start.
	stopped = "stopped"
)

// unitState returns the name of a unit's state file, below the root of a master.
func unitState(unit string) string { return "run/demo/" + unit + ".service" }

// systemctl emulates the commands that playbooks use with services.
func systemctl(root string, args []string, out io.Writer) error {
	words := positional(args)
	if len(words) == 0 {
		return errors.New("no command")
	}
	command, units := words[0], words[1:]
	for i, unit := range units {
		if strings.Contains(unit, "/") {
			return fmt.Errorf("%q is not the name of a unit", unit)
		}
		units[i] = strings.TrimSuffix(unit, ".service")
	}
	switch {
	case command == "daemon-reload":
		return nil
	case command == "list-unit-files":
		for _, unit := range usualUnits {
			fmt.Fprintf(out, "%s.service enabled enabled\n", unit)
		}
		return nil
	case len(units) == 0:
		return notEmulated(command, "without a unit")
	case command == "show":
		return showUnit(root, units[len(units)-1], out) // Names of properties may come first.
	}
	for _, unit := range units {
		if err := controlUnit(root, command, unit, out); err != nil {
			return err
		}
	}
	return nil
}

// controlUnit runs a command for one unit.
func controlUnit(root, command, unit string, out io.Writer) error {
	state, err := readUnit(root, unit)
	if err != nil {
		return err
	}
	running := state != "" && state != stopped
	switch command {
	case "is-enabled":
		return fmt.Errorf("no unit %s", unit)
	case "is-active":
		if !running {
			return fmt.Errorf("%s.service is inactive", unit)
		}
		fmt.Fprintln(out, "active")
		return nil
	case "reload", "reload-or-restart", "try-reload-or-restart":
		if command == "reload" && state == stopped {
			return fmt.Errorf("%s.service is not active, cannot reload", unit)
		}
		if !running {
			err = startUnit(root, unit)
		}
	case "start":
		if !running {
			err = startUnit(root, unit)
		}
	case "restart", "try-restart":
		err = startUnit(root, unit)
	case "stop":
		err = write(root, unitState(unit), []byte(stopped), 0o600)
	default:
		return notEmulated(command)
	}
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(root, unitLog), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, command, unit)
	return cmp.Or(err, log.Close())
}

// readUnit returns the content of a unit's state file, or "" if there is no such unit. A unit that was never
// controlled has run since boot, if it is a usual one or has a unit file.
func readUnit(root, unit string) (string, error) {
	state, err := os.ReadFile(filepath.Join(root, unitState(unit)))
	if !errors.Is(err, fs.ErrNotExist) {
		return string(state), err
	}
	_, err = os.Stat(filepath.Join(root, "etc/systemd/system", unit+".service"))
	if err == nil || slices.Contains(usualUnits, unit) {
		return strings.Repeat("0", 32) + " 1", nil
	}
	return "", nil
}

func startUnit(root, unit string) error {
	if unit == "kubelet" {
		return startKubelet(root)
	}
	return markStarted(root, unit)
}

// markStarted records a start of a unit.
func markStarted(root, unit string) error {
	uptime, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return err
	}
	seconds, _, _ := strings.Cut(string(uptime), " ")
	return write(root, unitState(unit), []byte(randomID(16)+" "+seconds), 0o600)
}

func showUnit(root, unit string, out io.Writer) error {
	state, err := readUnit(root, unit)
	switch {
	case err != nil:
		return err
	case state == "":
		fmt.Fprintln(out, "LoadState=not-found\nActiveState=inactive\nSubState=dead")
		return nil
	case state == stopped:
		fmt.Fprintln(out, "LoadState=loaded\nActiveState=inactive\nSubState=dead")
		return nil
	}
	invocation, seconds, _ := strings.Cut(state, " ")
	since, err := strconv.ParseFloat(seconds, 64)
	if err != nil {
		return err
	}
	since += 0.01 // /proc/uptime has cut off the rest. A unit must not seem older than a file that it has read.
	fmt.Fprintln(out, "LoadState=loaded\nActiveState=active\nSubState=running")
	fmt.Fprintf(out, "InvocationID=%s\nExecMainStartTimestampMonotonic=%.0f\n", invocation, since*1e6)
	return nil
}
