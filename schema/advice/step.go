package advice

import (
	"cmp"
	"strings"
	"time"

	"certbook/schema/display"
)

// Step is one part of a route, which is the ordered list of what leads to a healthy cluster. The text of its advice
// says why the command is needed, or what a person has to do.
type Step struct {
	Kind   Kind     `json:"kind" enum:"repair|routine|person|wait" doc:"repair: a command for something that is broken; routine: a command for something that is due; person: only a person may do or start it; wait: something is not running, and may still be starting"`
	Hosts  []string `json:"hosts,omitempty" examples:"[[m1]]" doc:"the hosts on which a person has to act"`
	Advice Advice   `json:"advice" doc:"what to do"`
	Cost   Cost     `json:"cost,omitzero" doc:"what it does to the cluster; only for the runs that a repair is about to start"`

	// Patience is how long a repair waits for the cause of the step to go away by itself. It is 0 for most steps.
	Patience time.Duration `json:"-"`

	OneMaster bool `json:"-"` // The route is for a single master, so the step does not speak of several.
}

// Kind says who takes a [Step], and how urgent it is.
type Kind string

// The kinds of steps.
const (
	KindRepair  Kind = "repair"
	KindRoutine Kind = "routine"
	KindPerson  Kind = "person"
	KindWait    Kind = "wait"
)

// IsAutomatic reports whether 'certbook repair' takes the step by itself.
func (s Step) IsAutomatic() bool { return s.Kind == KindRepair || s.Kind == KindRoutine }

// NeedsOwnCommand reports whether 'certbook repair' would not follow the site's procedure in this step. It only runs the
// built-in playbooks.
func (s Step) NeedsOwnCommand() bool {
	return s.IsAutomatic() && s.Advice.Copy != ""
}

// Purpose says what the step is for, or what a person has to do. It is a [display.Message], and has no command of
// certbook at its end.
func (s Step) Purpose() string {
	a := s.Advice
	switch {
	case a.Text != "":
		return a.Text
	case a.Verb == VerbResume:
		return display.Message("finish the run that has stopped")
	case a.Verb == VerbRepair:
		return display.Message("finish the repair that has stopped")
	case a.Runs(CheckOnly):
		return display.Message("clean up after the run that has stopped")
	case a.Verb == VerbRollback:
		return display.Message("finish the rollback that has stopped")
	case a.Verb == VerbKubeconfig:
		return display.Message("update your kubeconfig")
	case a.Runs(Recover) && s.OneMaster:
		return display.Message("renew the certificates, and restart the control plane")
	case a.Runs(Renew) && s.OneMaster:
		return display.Message("renew what needs it")
	case a.Runs(Recover):
		return display.Message("renew all masters at once, and restart the control plane")
	case a.Runs(Renew):
		return display.Message("renew what needs it, one master at a time")
	case a.Runs(Kubelets):
		return display.Message("repair the kubelets of the workers")
	case a.Runs(Extend) && a.Variable("ca_validity") == "0":
		return display.Message("update all copies of the CAs, which stay as they are")
	case a.Runs(Extend):
		return display.Message("sign the CAs again with their own keys")
	case a.Runs(Restore) && a.Variable("from") != "" && a.Variable("cas") != "":
		return display.Message("restore %s from %s, and renew what needs it", authorityNames(a), a.Variable("from"))
	case a.Runs(Restore):
		return display.Message("put back lost copies of the CAs and of sa.key, and renew what needs it")
	case a.Runs(RotateCA, RotateSAKey) && a.Variable("stage") == "drop":
		return display.Message("finish the rotation by dropping the old key, which cannot be undone")
	case a.Runs(RotateCA, RotateSAKey):
		return display.Message("go on with the rotation")
	case a.Runs(SystemdEtcd, ExternalEtcd):
		return display.Message("renew the certificates of etcd")
	case len(s.Hosts) > 0:
		return display.Message("run this in a root shell")
	}
	return display.Message("run this")
}

// authorityNames returns the CAs and keys on which a run works, as an operator calls them.
func authorityNames(run Advice) string {
	names := strings.Split(strings.Trim(run.Variable("cas"), "[]"), ",")
	for i, name := range names {
		names[i] = cmp.Or(map[string]string{"sa": "sa.key", "ca": "ca.crt"}[name], name)
	}
	return display.Names(names, 0)
}
