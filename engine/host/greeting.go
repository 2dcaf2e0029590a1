package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"certbook/schema/display"
)

// greeting is what hello.sh prints.
type greeting struct {
	root     bool
	now      time.Time
	identity identity
}

// identity tells a machine from its clones, which may have the same host key.
type identity struct{ hostname, machineID string }

// maxGreeting is the number of bytes that are kept of the first command's output.
const maxGreeting = 4 << 10

func parseGreeting(text string) (greeting, bool) {
	uid, rest, _ := strings.Cut(strings.TrimSpace(strings.TrimPrefix(text, ready)), "\n")
	clock, machine, _ := strings.Cut(rest, "\n")
	hostname, machineID, _ := strings.Cut(machine, " ")
	hostname, _, _ = strings.Cut(strings.ToLower(hostname), ".") // After a reboot, DHCP or cloud-init may add the domain.
	now, err := parseTime(clock)
	return greeting{root: uid == "0", now: now, identity: identity{hostname, machineID}}, err == nil
}

// greet runs greeting.sh, and explains why that is not possible.
func (h *Host) greet(ctx context.Context) (greeting, error) {
	stdout, stderr := &limitedBuffer{limit: maxGreeting}, &limitedBuffer{limit: maxGreeting}
	code, err := h.open(ctx, scriptCall{text: greetingScript}, process{stdout: stdout, stderr: stderr})
	if err != nil {
		return greeting{}, fmt.Errorf("first command: %w", err)
	}
	text, _ := stdout.close()
	reason, _ := stderr.close()
	hello, ok := parseGreeting(string(text))
	switch {
	case code != 0 && len(reason) == 0:
		return greeting{}, display.WithFix(display.Errorf("user %s can log in, but the login shell runs no commands (exit status %d)", h.user, code),
			display.Message("check the shell in /etc/passwd there"))
	case code != 0:
		return greeting{}, fmt.Errorf("user %s can log in, but the host runs no commands: %s", h.user, strings.TrimSpace(string(reason)))
	case !ok:
		return greeting{}, errors.New("first command: unexpected output")
	}
	return hello, nil
}
