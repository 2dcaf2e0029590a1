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
		commands := setting(strings.TrimSuffix(file, ".timer")+".service", "ExecStart")
		if len(commands) == 0 {
			continue
		}
		timer := Timer{Name: filepath.Base(file), Command: words(commands[0])}
		delay := "0"
		for _, value := range setting(file, "RandomizedDelaySec") {
			delay = value // The last one counts.
		}
		for _, calendar := range setting(file, "OnCalendar") {
			timer.Schedules = append(timer.Schedules, Schedule{calendar, delay})
		}
		timers = append(timers, timer)
	}
	return timers
}

// setting returns the values of a key in a unit and in what 'systemctl edit' has added to it.
func setting(unit, key string) []string {
	dropIns, _ := filepath.Glob(unit + ".d/*.conf")
	var values []string
	for _, file := range append([]string{unit}, dropIns...) {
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
