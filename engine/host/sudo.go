package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os/user"
	"regexp"
	"slices"
	"strings"

	"certbook/schema/display"
	"certbook/schema/lazy"
)

// SudoMode says whether commands on a machine run through sudo.
type SudoMode string

const (
	SudoNever  SudoMode = ""       // run as the login user
	SudoAuto   SudoMode = "auto"   // if the login user is not root
	SudoAlways SudoMode = "always" // always
	SudoDoas   SudoMode = "doas"   // like SudoAuto, but with doas, which must not ask for a password
)

// appliesTo reports whether the commands of a login user run through sudo.
func (m SudoMode) appliesTo(userIsRoot bool) bool {
	switch m {
	case SudoNever:
		return false
	case SudoAlways:
		return true
	}
	return !userIsRoot
}

// ErrSudo is returned, wrapped, if sudo refuses to run a command.
var ErrSudo = errors.New("sudo refused")

type sudoError string

func (e sudoError) Error() string        { return string(e) }
func (e sudoError) Is(target error) bool { return target == ErrSudo }

// sudo runs commands as root. password is "" if none is needed.
type sudo struct {
	password string
	prompt   string // unpredictable, so that other output cannot be mistaken for it
	doas     bool
}

// wantsPassword matches sudo's message if a password is required; the second
// alternative is that of sudo-rs.
var wantsPassword = regexp.MustCompile(`password|authentication is required`)

// refusesCommand matches the sentences with which sudo and sudo-rs refuse a user or a command.
var refusesCommand = lazy.Regexp(`.*(?:not in (?:the )?sudoers|not allowed|may not run|I can't do that).*`)

// repeatedArguments matches a refusal that repeats the whole command, which has a script among its arguments.
var repeatedArguments = lazy.Regexp(`(?s)(not allowed to execute '\S+) .*(' as )`)

// withoutArguments shortens a refusal of sudo to the name of the refused program.
func withoutArguments(text []byte) []byte {
	return repeatedArguments().ReplaceAll(text, []byte("$1$2"))
}

// newSudo returns sudo without a password.
func newSudo(mode SudoMode) *sudo {
	return &sudo{prompt: "certbook-" + rand.Text() + ":", doas: mode == SudoDoas}
}

// probeSudo determines, once per connection, how to use sudo. h has a transport, but no
// sudo yet. refusal is what sudo has printed if it was tried without a password, or "".
func probeSudo(ctx context.Context, h *Host, mode SudoMode, refusal string, ask func(context.Context, string) (string, error)) (*sudo, error) {
	s := newSudo(mode)
	h.sudo = s
	defer func() { h.sudo = nil }()
	var err error
	if !s.doas && wantsPassword.MatchString(refusal) {
		err = errors.New(refusal) // Another try without a password would only cost time.
	} else if err = h.trySudo(ctx); err == nil {
		return s, nil
	}
	if s.doas {
		return nil, display.WithFix(sudoError(display.Message("%s may not use doas without a password", h.userLabel())),
			display.Message("add \"permit nopass %s\" to doas.conf (%v)", h.user, err))
	}
	if !wantsPassword.MatchString(err.Error()) {
		return nil, explainSudo(h, err)
	}
	if err := h.trySudoPassword(ctx, ask); err != nil {
		return nil, err
	}
	return s, nil
}

// trySudoPassword asks for the password, stores it in h.sudo, and tries whether sudo accepts it. ask may be nil.
func (h *Host) trySudoPassword(ctx context.Context, ask func(context.Context, string) (string, error)) error {
	if ask == nil {
		needed := display.WithFix(sudoError(display.Message("%s needs a password for sudo", h.userLabel())),
			display.Message("use --ask-sudo-pass, or set NOPASSWD in sudoers"))
		return cmp.Or(h.checkSudoRules(ctx), needed)
	}
	password, err := ask(ctx, h.name)
	h.sudo.password = password
	if err != nil {
		return cmp.Or(h.checkSudoRules(ctx), fmt.Errorf("%s: sudo: %w", h.name, err))
	}
	if password == "" || strings.ContainsAny(password, "\n\x00") {
		return sudoError(h.userLabel() + ": the sudo password is empty or has more than one line")
	}
	if err := h.trySudo(ctx); err != nil {
		return explainSudo(h, err)
	}
	return nil
}

// trySudo runs a script as root. If that fails, the error is the line in which sudo gives the reason.
func (h *Host) trySudo(ctx context.Context) error {
	out, err := h.run(ctx, []string{"sh", "-c", rootScript}, nil, input{}, maxStartupOutput, changes)
	if err != nil || out.Code == 0 {
		return err
	}
	if refusal := refusesCommand().Find(out.Stderr); refusal != nil {
		return errors.New(string(refusal[:min(len(refusal), maxErrorText)]))
	}
	return scriptError(out)
}

// checkSudoRules returns an error if sudoers is known not to allow sh. sudo asks for a password before it
// refuses a command, so its question alone does not mean that a password would help. But sudo tells a user who
// has any rule with NOPASSWD whether a command is allowed, by nothing but its exit status.
func (h *Host) checkSudoRules(ctx context.Context) error {
	said := &limitedBuffer{limit: maxErrorText}
	code, err := h.transport.run(ctx, process{argv: []string{"sh", "-c", sudoScript, "sh", "-n", "-l", "sh"}, stdout: io.Discard, stderr: said})
	text, _ := said.close()
	saysNo := err == nil && code == 1
	if saysNo && !wantsPassword.Match(text) {
		return h.shellRefused(display.Message("sudo -l shows that sudoers allows only other commands"))
	}
	return nil
}

// shellRefused returns the error for a user whom sudoers does not allow to run sh.
func (h *Host) shellRefused(reason string) error {
	rule := h.user + " ALL=(root) NOPASSWD: ALL"
	if h.sudo.password != "" {
		rule = h.user + " ALL=(root) ALL"
	}
	return display.WithFix(sudoError(display.Message("%s may not use sudo to run sh, which starts every command of Certbook (%s)",
		h.userLabel(), reason)),
		display.Message("add \"%s\" to sudoers, after the other rules for this user", rule))
}

func (h *Host) userLabel() string { return h.name + ": user " + h.user }

// explainSudo translates sudo's messages into what to do.
func explainSudo(h *Host, err error) error {
	text := err.Error()
	switch {
	case errors.Is(err, ErrSudo):
		return sudoError(h.userLabel() + ": " + text)
	case strings.Contains(text, "must have a tty"):
		return display.WithFix(sudoError(display.Message("%s: sudo requires a terminal", h.userLabel())),
			display.Message("add \"Defaults:%s !requiretty\" to sudoers", h.user))
	case strings.Contains(text, "sh: Permission denied"), strings.Contains(text, "sh: Success"): // The exec of bash 4 loses its error.
		return display.WithFix(sudoError(display.Message("%s: sudo does not allow commands to start others", h.userLabel())),
			display.Message("add \"Defaults:%s !noexec\" to sudoers", h.user))
	case strings.Contains(text, "sudo: not found"), strings.Contains(text, "sudo: command not found"):
		return sudoError(h.userLabel() + " is not root, and sudo is not installed")
	case refusesCommand().MatchString(text):
		return h.shellRefused(text)
	case strings.HasPrefix(text, "sudo: "):
		return fmt.Errorf("%s: %w", h.userLabel(), err)
	}
	return fmt.Errorf("%s: sudo: %w", h.userLabel(), err)
}

// argv returns the command that runs a program through sudo.
func (s *sudo) argv(program []string) []string {
	if s.doas {
		return append([]string{"doas", "-n"}, program...)
	}
	options := []string{"-n", "--"}
	if s.password != "" {
		options = []string{"-S", "-p", s.prompt, "--"}
	}
	return slices.Concat([]string{"sh", "-c", sudoScript, "sh"}, options, program)
}

// Login returns the user who has logged in, and how it becomes root: "root", "ops with sudo" or,
// if commands run with its own rights, "ops". The result is "" for the local machine.
func (h *Host) Login() string {
	switch {
	case h.sudo == nil || h.user == "":
		return h.user
	case h.sudo.doas:
		return h.user + " with doas"
	}
	return h.user + " with sudo"
}

// Sudoer returns the user who has logged in or runs this process, if commands run through sudo or doas. Otherwise
// it returns "".
func (h *Host) Sudoer() string {
	if h.sudo == nil {
		return ""
	}
	if h.user != "" {
		return h.user
	}
	if own, err := user.Current(); err == nil {
		return own.Username
	}
	return ""
}
