package kube

import (
	"regexp"
	"strings"

	"certbook/actions/kube/input"

	"certbook/schema/lazy"
)

// RenewStatus is the result for one certificate, as reported by kubeadm.
type RenewStatus string

// Results reported by kubeadm.
const (
	Renewed     RenewStatus = "renewed"
	NotThere    RenewStatus = "missing"
	ExternalCA  RenewStatus = "external-ca"
	RenewFailed RenewStatus = "failed"
)

// Outcome is one certificate in the output of kubeadm certs renew.
type Outcome struct {
	Name   string // kubeadm's name; "" if the output does not say
	Status RenewStatus
	Detail string // the error, or the CA whose key is not on the host
}

// RenewOutput is the parsed output of kubeadm certs renew. That output proves nothing: only the
// certificates themselves prove a renewal.
type RenewOutput struct {
	Outcomes []Outcome
	Fallback bool // kubeadm could not read the cluster's configuration, and used its defaults
	NoOp     bool // kubeadm printed a help text and did nothing
	Done     bool // whether the last line of "renew all" was printed
}

var (
	externalLine = lazy.Regexp(`^Detected external (\S+), (.+) can't be renewed$`)
	failureLine  = lazy.Regexp(`^(?:failed to (?:renew|load existing|write new|write) certificate|failure while \w+) (\S+?)(?: CSR.*| key)?:`)
	confFailure  = lazy.Regexp(`^(?:failed to load kubeConfig file|invalid kubeConfig file|kubeConfig file) \S*/([a-z-]+\.conf)\b`)
)

const maxOutcomes = 64

// maxReason is the maximum length of kubeadm's error message in bytes.
const maxReason = 2 << 10

// ParseRenew parses the output of kubeadm certs renew of any version. code is its exit
// status. A failure that is not about a certificate becomes an outcome without a name.
func ParseRenew(stdout, stderr []byte, code int) RenewOutput {
	var out RenewOutput
	for line := range strings.Lines(input.Bounded(stdout)) {
		out.readOutcome(strings.TrimSpace(line))
	}
	var errorLines []string
	for line := range strings.Lines(input.Bounded(stderr)) {
		line = strings.TrimSpace(line)
		out.readNotice(line)
		line = strings.TrimSpace(strings.TrimPrefix(line, "error:"))
		if isPartOfError(line) {
			errorLines = append(errorLines, line)
		}
	}
	failure := strings.Join(errorLines, " ")
	if code != 0 {
		name := failedName(failure)
		if failure == "" {
			failure = "kubeadm gave no reason"
		}
		out.Outcomes = out.Outcomes[:min(len(out.Outcomes), maxOutcomes-1)] // The failure must still fit.
		out.add(Outcome{Name: name, Status: RenewFailed, Detail: failure[:min(len(failure), maxReason)]})
	}
	out.NoOp = out.NoOp && len(out.Outcomes) == 0
	return out
}

// isPartOfError reports whether a line of kubeadm's standard error says why it has failed.
func isPartOfError(line string) bool {
	isProgress := isLogLine(line) || strings.HasPrefix(line, "[")
	isHint := strings.HasPrefix(line, "To see the stack trace")
	return line != "" && !isProgress && !isHint
}

// isLogLine reports whether a line is a message of klog, which begins with a level and a date: "W1124 06:34:36.99 ...".
func isLogLine(line string) bool {
	if len(line) <= len("W1124") {
		return false
	}
	level, date := line[:1], line[1:5]
	return strings.Contains("IWEF", level) && strings.Trim(date, "0123456789") == ""
}

// readOutcome reads a line of standard output, which may be about one certificate.
func (o *RenewOutput) readOutcome(line string) {
	o.readNotice(line)
	if m := externalLine().FindStringSubmatch(line); m != nil {
		o.add(Outcome{Name: nameOfDescription(m[2]), Status: ExternalCA, Detail: input.Clip(m[1])})
	} else if long, ok := strings.CutPrefix(line, "MISSING! "); ok {
		o.add(Outcome{Name: nameOfDescription(long), Status: NotThere})
	} else if long, ok := strings.CutSuffix(line, " renewed"); ok && nameOfDescription(long) != "" {
		o.add(Outcome{Name: nameOfDescription(long), Status: Renewed})
	}
}

// readNotice reads a line of either stream, which may be about the whole command.
func (o *RenewOutput) readNotice(line string) {
	switch {
	case strings.Contains(line, "Falling back to default configuration"):
		o.Fallback = true
	case strings.HasPrefix(line, "Done renewing certificates"):
		o.Done = true
	case strings.Contains(line, "experimental sub-commands"),
		strings.HasPrefix(line, "Usage:"),
		strings.HasPrefix(line, "This command is not meant to be run on its own"):
		o.NoOp = true
	}
}

func (o *RenewOutput) add(outcome Outcome) {
	if len(o.Outcomes) < maxOutcomes {
		o.Outcomes = append(o.Outcomes, outcome)
	}
}

// failedName returns kubeadm's name for the certificate that an error is about, or "".
func failedName(line string) string {
	for _, form := range []*regexp.Regexp{failureLine(), confFailure()} {
		if m := form.FindStringSubmatch(line); m != nil {
			if name := nameOfFile(m[1]); name != "" {
				return name
			}
			return input.Clip(m[1])
		}
	}
	return ""
}

// Of returns the outcome of one certificate.
func (o RenewOutput) Of(name string) (Outcome, bool) {
	for _, outcome := range o.Outcomes {
		if outcome.Name == name {
			return outcome, true
		}
	}
	return Outcome{}, false
}
