package host

import (
	"cmp"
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

// greet runs greeting.sh, and explains why that is not possible. earlierAnswer is what the host has printed in the place
// of an earlier command, which may have used up the time.
func (h *Host) greet(ctx context.Context, earlierAnswer string) (greeting, error) {
	stdout, stderr := &limitedBuffer{limit: maxGreeting}, &limitedBuffer{limit: maxGreeting}
	code, err := h.open(ctx, scriptCall{text: greetingScript}, process{stdout: stdout, stderr: stderr})
	text, _ := stdout.close()
	reason, _ := stderr.close()
	if err != nil {
		return greeting{}, withHostsAnswer(fmt.Errorf("first command: %w", err), cmp.Or(string(reason), earlierAnswer))
	}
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

// withHostsAnswer puts what the host has printed before an error. A cloud image names the right user there.
func withHostsAnswer(err error, answer string) error {
	if answer == "" {
		return err
	}
	return display.Errorf("the host answers %q; %w", answer, err)
}
