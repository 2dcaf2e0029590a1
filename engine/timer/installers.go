package timer

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// installerKey begins the line of a timer's unit that has [Timer.Installer]. systemd ignores keys that begin with X-.
const installerKey = "X-InstalledBy="

// installerLine returns that line, or "" if the timer was not installed through sudo.
func (t Timer) installerLine() string {
	if t.Installer == "" {
		return ""
	}
	return installerKey + strconv.Quote(t.Installer) + "\n"
}

// Installers returns the users who have installed the timers in a directory through sudo. The timers of earlier
// releases do not say who that was.
func Installers(dir string) (users []string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.timer")) // The pattern is valid.
	for _, file := range files {
		text, _ := os.ReadFile(file) // Everybody can read the units that Install has written.
		if !strings.HasPrefix(string(text), mark+"\n") {
			continue
		}
		_, rest, _ := strings.Cut(string(text), "\n"+installerKey)
		quoted, _, _ := strings.Cut(rest, "\n")
		if user, err := strconv.Unquote(quoted); err == nil {
			users = append(users, user)
		}
	}
	return users
}
