package host

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"certbook/engine/system"
	"certbook/schema/display"
)

// When a command is cancelled, everything that it has started is ended too, even
// processes that have left its process group, as daemons do. Each command has a marker
// in its environment, which its children inherit, and processes are also found by their
// parents. Only a process that clears its environment and outlives its parent is not
// found.
//
// Somebody could try to make root kill another process. The marker is therefore not in
// a command line, which all users can read: whoever knows it could set it for any
// process. A process is also identified by its start time, because its ID may be
// reused. Commands that run with the rights of a user have no marker, and only their
// process group is ended; the rest belongs to that user.

// markName is the environment variable that contains the marker.
const markName = "CERTBOOK_COMMAND"

// survivorMark begins a line that names a process that could not be ended.
const survivorMark = "\x01certbook-left "

// endLocal ends a program on this machine that runs without the wrapper.
func endLocal(mark string, group int, note string, stderr io.Writer) error {
	end := exec.Command("sh", "-c", endScript, "sh", strconv.Itoa(group), note)
	end.Stderr, end.Env = stderr, append(environment(), "mark="+mark)
	end.SysProcAttr = system.OwnGroup(false)
	return end.Run()
}

// addSurvivors adds the processes that could not be ended to the error of a cancelled
// command.
func addSurvivors(err error, stderr []byte) error {
	var names []string
	for line := range bytes.Lines(stderr) {
		if _, name, ok := bytes.Cut(line, []byte(survivorMark)); ok {
			names = append(names, strings.TrimSpace(string(name)))
		}
	}
	if len(names) == 0 {
		return err
	}
	return display.Errorf("%w; could not end these processes, which are still running: %s", err, strings.Join(names, ", "))
}

// identifyProcess returns NUMBER/START of a process on this machine, as end.sh expects it. Without /proc, it returns NUMBER.
func identifyProcess(pid int) string {
	const startField = 19
	number := strconv.Itoa(pid)
	fields := statFields(pid)
	if len(fields) <= startField {
		return number
	}
	return number + "/" + fields[startField]
}

// statFields returns the fields of /proc/PID/stat after the name of the program, which may have spaces.
func statFields(pid int) []string {
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}
