package advice

import (
	"strings"

	"certbook/schema/display"
)

// Cost is what a step of a repair does to the cluster. Whoever agrees to the step agrees to this.
type Cost struct {
	Hosts     []string `json:"hosts,omitempty" examples:"[[m1]]" doc:"the hosts that it may change"`
	Restarts  []string `json:"restarts,omitempty" examples:"[[kubelet]]" doc:"what it may restart"`
	Planned   bool     `json:"planned,omitempty" doc:"whether hosts and restarts are those of a plan; otherwise they are all that the playbook can reach"`
	API       Outage   `json:"api,omitempty" enum:"none|brief|ongoing" doc:"none: the API stays available; brief: it is down during a restart; ongoing: it is down already"`
	Keys      []string `json:"keys,omitempty" examples:"[[etcd-ca]]" doc:"the CAs that it changes, and sa for the service account key"`
	CleansUp  string   `json:"cleans_up,omitempty" doc:"ID of the unfinished run that it cleans up after, and gives up"`
	Missed    []string `json:"missed,omitempty" examples:"[[m1/uncordon]]" doc:"the unfinished run's always_after_host hooks, which it runs now"`
	Postponed string   `json:"postponed,omitempty" doc:"why a maintenance window would postpone it now"`
	Warnings  []string `json:"warnings,omitempty" examples:"[['m1: /etc/kubernetes/admin.conf was lost']]" doc:"how the files that it writes may differ from the old ones, as when their names are guessed"`
}

// Outage says whether the API is away during a step.
type Outage string

// The kinds of outages.
const (
	OutageNone    Outage = "none"
	OutageBrief   Outage = "brief"
	OutageOngoing Outage = "ongoing"
)

// Sentences returns the cost in words, the gravest part first. Each is a [display.Message].
func (c Cost) Sentences() (list []string) {
	if len(c.Hosts) == 0 {
		return nil
	}
	for _, name := range c.Keys {
		if name == "sa" {
			list = append(list, display.Message("It changes sa.key, the key that signs the tokens of service accounts."))
		} else {
			list = append(list, display.Message("It changes the CA %s.", name))
		}
	}
	if c.CleansUp != "" {
		list = append(list, display.Message("It gives up run %s, and puts right what that has left: locks, moved manifests and half-replaced files.", c.CleansUp))
	}
	if len(c.Missed) > 0 {
		list = append(list, display.Message("It runs the steps that were missed: %s.", display.Line(strings.Join(c.Missed, ", "))))
	}
	list = append(list, c.changes(), c.availability())
	if c.Postponed != "" {
		list = append(list, display.Message("It will be postponed: %s.", c.Postponed), display.Message("If it cannot wait, repeat your command with --set ignore_window=true."))
	}
	for _, warning := range c.Warnings {
		list = append(list, display.Message("warning: %s", warning))
	}
	return list
}

func (c Cost) changes() string {
	const most = 8
	hosts, restarts := display.Names(c.Hosts, most), display.Names(c.Restarts, most)
	if hosts == "localhost" {
		hosts = display.Message("this machine")
	}
	switch {
	case len(c.Restarts) == 0 && c.Planned:
		return display.Message("It changes %s, and restarts nothing.", hosts)
	case len(c.Restarts) == 0:
		return display.Message("It may change %s, and restarts nothing.", hosts)
	case c.Planned: // Some restarts depend on files that are not written yet, so even a plan cannot be sure of them.
		return display.Message("It changes %s, and may restart %s.", hosts, restarts)
	}
	return display.Message("It may change %s, and may restart %s.", hosts, restarts)
}

// SkippedWithoutAPI is the summary of the warnings of all steps that go on while the API is down.
func SkippedWithoutAPI() string {
	return display.Message("the API server does not answer (--verbose shows why); what needs it is skipped, such as cluster checks and the cluster's lock")
}

func (c Cost) availability() string {
	switch c.API {
	case OutageOngoing:
		return display.Message("The API is down already.")
	case OutageBrief:
		return display.Message("The API is away while etcd or kube-apiserver restarts.")
	}
	return display.Message("The API stays available.")
}
