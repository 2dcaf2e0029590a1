package schedule

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"certbook/schema/lazy"
)

// Timer is a timer that is installed on this machine.
type Timer struct {
	Name    string   // such as certbook.timer
	Command []string // of its service

	// Schedules has an item for each OnCalendar=, also in drop-ins. The timer starts at the times of all.
	Schedules []Schedule
}

// Installed returns the timers in a directory of units. It leaves out those that cannot be read.
func Installed(dir string) []Timer {
	var timers []Timer
	files, _ := filepath.Glob(filepath.Join(dir, "*.timer")) // The pattern is valid.
	for _, file := range files {
		if timer, ok := read(file, withDropIns); ok {
			timers = append(timers, timer)
		}
	}
	return timers
}

// AsWritten returns the timer with a name, such as certbook, without what 'systemctl edit' has added to it.
func AsWritten(dir, name string) (timer Timer, ok bool) {
	return read(filepath.Join(dir, name+".timer"), func(unit string) []string { return []string{unit} })
}

// read reads a timer and its service. filesOf returns the files with the settings of a unit.
func read(file string, filesOf func(unit string) []string) (timer Timer, ok bool) {
	commands := setting(filesOf(strings.TrimSuffix(file, ".timer")+".service"), "ExecStart")
	if len(commands) == 0 {
		return Timer{}, false
	}
	timer = Timer{Name: filepath.Base(file), Command: words(commands[0])}
	delay := "0"
	for _, value := range setting(filesOf(file), "RandomizedDelaySec") {
		delay = value // The last one counts.
	}
	for _, calendar := range setting(filesOf(file), "OnCalendar") {
		timer.Schedules = append(timer.Schedules, Schedule{calendar, delay})
	}
	return timer, true
}

// withDropIns returns a unit, and the files that 'systemctl edit' has added to it.
func withDropIns(unit string) []string {
	dropIns, _ := filepath.Glob(unit + ".d/*.conf")
	return append([]string{unit}, dropIns...)
}

// setting returns the values of a key in the files of a unit.
func setting(files []string, key string) []string {
	var values []string
	for _, file := range files {
		text, _ := os.ReadFile(file) // A missing file has no values.
		for line := range strings.Lines(string(text)) {
			name, value, _ := strings.Cut(line, "=")
			if strings.TrimSpace(name) != key {
				continue
			}
			values = append(values, strings.TrimSpace(value))
			if strings.TrimSpace(value) == "" { // An empty value removes the earlier ones.
				values = nil
			}
		}
	}
	return values
}

var wordPattern = lazy.Regexp(`"(?:[^"\\]|\\.)*"|\S+`)

// words splits a command as install-timer has written it.
func words(command string) []string {
	list := wordPattern().FindAllString(command, -1)
	for i, word := range list {
		if unquoted, err := strconv.Unquote(word); err == nil {
			word = unquoted
		}
		list[i] = strings.NewReplacer("%%", "%", "$$", "$").Replace(word)
	}
	return list
}
