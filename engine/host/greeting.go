package host

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/schema/display"
)

// packages maps the programs that every host needs to the packages that contain them.
var packages = map[string]string{
	"awk": "mawk or gawk", "base64": "coreutils", "date": "coreutils", "dd": "coreutils", "find": "findutils", "flock": "util-linux",
	"grep": "grep", "head": "coreutils", "openssl": "openssl", "readlink": "coreutils", "sed": "sed", "sha256sum": "coreutils",
	"stat": "coreutils", "timeout": "coreutils",
	busybox: "coreutils, findutils, grep, util-linux",
}

// busybox stands for busybox's versions of programs, which are sufficient for read-only
// commands.
const busybox = "the full versions of busybox's programs"

// greeting is what hello.sh prints.
type greeting struct {
	root    bool
	shell   string // the login shell
	now     time.Time
	missing []string
}

// neededPrograms returns the programs that every host needs, separated by spaces.
func neededPrograms() string {
	programs := make([]string, 0, len(packages))
	for p := range packages {
		if p != busybox {
			programs = append(programs, p)
		}
	}
	slices.Sort(programs)
	return strings.Join(programs, " ")
}

func parseGreeting(text string) (greeting, bool) {
	lines := strings.Split(strings.TrimSpace(strings.TrimPrefix(text, ready)), "\n")
	if len(lines) < 3 {
		return greeting{}, false
	}
	now, err := parseTime(lines[2])
	return greeting{lines[0] == "0", path.Base(lines[1]), now, lines[3:]}, err == nil
}

// checkPrograms runs greeting.sh, and explains why that is not possible.
func (h *Host) checkPrograms(ctx context.Context) (greeting, error) {
	var out, stderr limitedBuffer
	out.limit, stderr.limit = 4<<10, 4<<10
	code, err := h.open(ctx, []string{"sh", "-c", greetingScript, "sh", neededPrograms()}, process{stdout: &out, stderr: &stderr})
	if err != nil {
		return greeting{}, fmt.Errorf("first command: %w", err)
	}
	text, _ := out.close()
	reason, _ := stderr.close()
	hello, ok := parseGreeting(string(text))
	switch {
	case code != 0 && len(reason) == 0:
		return greeting{}, display.Errorf("user %s can log in, but the login shell runs no commands (exit status %d); check the shell in /etc/passwd there", h.user, code)
	case code != 0:
		return greeting{}, fmt.Errorf("user %s can log in, but the host runs no commands: %s", h.user, strings.TrimSpace(string(reason)))
	case !ok:
		return greeting{}, errors.New("first command: unexpected output")
	case strings.HasSuffix(hello.shell, "csh"):
		return greeting{}, display.Errorf("the login shell of user %s is %s, which Certbook does not support; change it: chsh -s /bin/sh %s", h.user, hello.shell, h.user)
	}
	return hello, nil
}

// missingPrograms returns an error that lists the packages to install, or nil if
// nothing is missing.
func (h *Host) missingPrograms() error {
	if len(h.missing) == 0 {
		return nil
	}
	var from []string
	for _, p := range h.missing {
		if !slices.Contains(from, packages[p]) {
			from = append(from, packages[p])
		}
	}
	return display.Errorf("missing on the host: %s; install %s", strings.Join(h.missing, ", "), strings.Join(from, ", "))
}
