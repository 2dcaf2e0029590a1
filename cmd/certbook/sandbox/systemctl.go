package sandbox

import (
	"cmp"
	"errors"
	"fmt"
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

// unitsOf returns the units that a command names.
func unitsOf(c call) (units []string) {
	for _, name := range c.operands[1:] {
		units = append(units, strings.TrimSuffix(name, ".service"))
	}
	return units
}

func isRunning(state string) bool { return state != "" && state != stopped }

// listUnits is 'systemctl list-unit-files --no-legend'.
func listUnits(c call) error {
	if c.flag("no-legend") == "" {
		return c.notEmulated()
	}
	for _, unit := range usualUnits {
		fmt.Fprintf(c.out, "%s.service enabled enabled\n", unit)
	}
	return nil
}

// isActive is 'systemctl is-active'. It succeeds if one of the units runs.
func isActive(c call) error {
	var answer error = exitStatus(3)
	for _, unit := range unitsOf(c) {
		state, err := readUnit(c.root, unit)
		if err != nil {
			return err
		}
		word := "inactive"
		if isRunning(state) {
			word, answer = "active", nil
		}
		if c.flag("quiet") == "" {
			fmt.Fprintln(c.out, word)
		}
	}
	return answer
}

// controlUnits starts, stops, restarts or reloads units.
func controlUnits(c call) error {
	for _, unit := range unitsOf(c) {
		if err := controlUnit(c, unit); err != nil {
			return err
		}
	}
	return nil
}

func controlUnit(c call, unit string) error {
	root, command := c.root, c.operands[0]
	state, err := readUnit(root, unit)
	if err != nil {
		return err
	}
	if state == "" {
		fmt.Fprintf(c.errs, "systemctl (emulated): the unit %s is not emulated, so only a real master can tell whether it exists\n", unit)
	}
	canReload := unit != "kubelet"
	keepsProcess := command == "start" || canReload && strings.Contains(command, "reload")
	switch {
	case command == "stop":
		err = write(root, unitState(unit), []byte(stopped), 0o600)
	case command == "reload" && !canReload:
		return fmt.Errorf("job type reload is not applicable for unit %s.service", unit)
	case command == "reload" && state == stopped:
		return fmt.Errorf("%s.service is not active, cannot reload", unit)
	case strings.HasPrefix(command, "try-") && state == stopped:
	case !isRunning(state) || !keepsProcess:
		err = startUnit(root, unit)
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

// knownProperties are those that 'systemctl show' can print, in its order.
var knownProperties = []string{"NRestarts", "ExecMainStartTimestampMonotonic", "LoadState", "ActiveState", "SubState", "UnitFileState", "CanReload", "InvocationID"}

// showUnit is 'systemctl show --property'. The real one prints hundreds of properties without that flag.
func showUnit(c call) error {
	wanted := strings.Split(strings.Join(c.flags["property"], ","), ",")
	if slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(knownProperties, name) }) {
		return c.notEmulated()
	}
	properties, err := propertiesOf(c.root, unitsOf(c)[0])
	if err != nil {
		return err
	}
	for _, name := range knownProperties {
		switch {
		case !slices.Contains(wanted, name):
		case c.flag("value") != "":
			fmt.Fprintln(c.out, properties[name])
		default:
			fmt.Fprintf(c.out, "%s=%s\n", name, properties[name])
		}
	}
	return nil
}

// propertiesOf returns the knownProperties of a unit that are not empty.
func propertiesOf(root, unit string) (map[string]string, error) {
	p := map[string]string{"NRestarts": "0", "ExecMainStartTimestampMonotonic": "0", "LoadState": "not-found", "ActiveState": "inactive", "SubState": "dead", "CanReload": "no"}
	state, err := readUnit(root, unit)
	if state == "" {
		return p, err
	}
	p["LoadState"], p["UnitFileState"] = "loaded", "enabled"
	if unit != "kubelet" {
		p["CanReload"] = "yes"
	}
	if state == stopped {
		return p, nil
	}
	invocation, seconds, _ := strings.Cut(state, " ")
	since, err := strconv.ParseFloat(seconds, 64)
	since += 0.01 // /proc/uptime has cut off the rest. A unit must not seem older than a file that it has read.
	p["ActiveState"], p["SubState"], p["InvocationID"] = "active", "running", invocation
	p["ExecMainStartTimestampMonotonic"] = fmt.Sprintf("%.0f", since*1e6)
	return p, err
}
