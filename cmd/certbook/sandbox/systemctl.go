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

// Of the units of a master, only the kubelet does anything. The others have a state, but no process. A master has the
// sandbox's own units, and those with a file in /etc/systemd/system. Whether a real master has any other is not known.

// ownUnits are installed on every master. The examples of the manual use them.
var ownUnits = []string{"containerd", "kubelet", "haproxy", "keepalived", idleUnit}

const (
	// unitLog has a line for each unit that was started, stopped or reloaded.
	unitLog = "run/demo/systemctl.log"

	// stopped is the content of the state file of a unit that does not run. Otherwise that file has the ID
	// of the invocation, and the uptime at its start.
	stopped = "stopped"

	// idleUnit does not run until somebody starts it. All other units run since boot.
	idleUnit = "proxy-exporter"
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

func canReload(unit string) bool { return unit != "kubelet" && unit != "containerd" }

// errUnknownUnit is in the error for a unit that a master does not have.
var errUnknownUnit = errors.New("this unit is not emulated; to try a unit of your own, first write its file to /etc/systemd/system")

// listUnits is 'systemctl list-unit-files --no-legend'.
func listUnits(c call) error {
	if c.flag("no-legend") == "" {
		return c.notEmulated()
	}
	for _, unit := range ownUnits {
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
		if state != stopped {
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
	keepsProcess := command == "start" || canReload(unit) && strings.Contains(command, "reload")
	switch {
	case command == "stop" && unit == "containerd": // crictl would still answer.
		return c.notEmulated()
	case command == "stop":
		err = write(root, unitState(unit), []byte(stopped), 0o600)
	case command == "reload" && !canReload(unit):
		return fmt.Errorf("job type reload is not applicable for unit %s.service", unit)
	case command == "reload" && state == stopped:
		return fmt.Errorf("%s.service is not active, cannot reload", unit)
	case strings.HasPrefix(command, "try-") && state == stopped:
	case state == stopped || !keepsProcess:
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

// readUnit returns the content of a unit's state file. A unit without that file has its state from boot.
func readUnit(root, unit string) (string, error) {
	state, err := os.ReadFile(filepath.Join(root, unitState(unit)))
	if !errors.Is(err, fs.ErrNotExist) {
		return string(state), err
	}
	_, err = os.Stat(filepath.Join(root, "etc/systemd/system", unit+".service"))
	switch {
	case unit == idleUnit:
		return stopped, nil
	case err == nil || slices.Contains(ownUnits, unit):
		return strings.Repeat("0", 32) + " 1", nil
	}
	return "", fmt.Errorf("%s: %w", unit, errUnknownUnit)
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
var knownProperties = []string{
	"Type", "RemainAfterExit", "NRestarts", "ExecMainStartTimestampMonotonic", "LoadState", "ActiveState", "SubState",
	"UnitFileState", "ActiveEnterTimestampMonotonic", "CanReload", "InvocationID",
	"RequiredBy", "BoundBy", "ConsistsOf",
}

// showUnit is 'systemctl show --property'. The real one prints hundreds of properties without that flag.
func showUnit(c call) error {
	wanted := strings.Split(strings.Join(c.flags["property"], ","), ",")
	if slices.ContainsFunc(wanted, func(name string) bool { return !slices.Contains(knownProperties, name) }) {
		return c.notEmulated()
	}
	properties, err := propertiesOf(c.root, unitsOf(c)[0])
	// Certbook reads LoadState to learn whether this master has a unit, such as etcd. The sandbox can answer that.
	asksWhetherItExists := errors.Is(err, errUnknownUnit) && slices.Contains(wanted, "LoadState")
	if err != nil && !asksWhetherItExists {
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

// propertiesOf returns the knownProperties of a unit that are not empty. With errUnknownUnit, they are those of a
// unit that systemd cannot find.
func propertiesOf(root, unit string) (map[string]string, error) {
	p := map[string]string{"NRestarts": "0", "ExecMainStartTimestampMonotonic": "0", "LoadState": "not-found", "ActiveState": "inactive", "SubState": "dead", "CanReload": "no"}
	p["RemainAfterExit"], p["ActiveEnterTimestampMonotonic"] = "no", "0"
	state, err := readUnit(root, unit)
	if err != nil {
		return p, err
	}
	p["LoadState"], p["UnitFileState"], p["Type"] = "loaded", "enabled", "simple"
	if canReload(unit) {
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
	p["ActiveEnterTimestampMonotonic"] = p["ExecMainStartTimestampMonotonic"]
	return p, err
}
