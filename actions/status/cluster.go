// Package status remembers what was found on each cluster by the last run or check from this
// machine: for 'certbook status', for messages about runs, and for monitoring.
package status

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/engine"
	"certbook/engine/report"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Cluster is what is known of the hosts that one inventory names.
type Cluster struct {
	Given     string `json:"name,omitempty" doc:"its name, from --cluster or the inventory"`
	Inventory string `json:"inventory,omitempty" doc:"as given with -i; missing for the machine itself"`
	Root      string `json:"root,omitempty" doc:"as given with --root"`

	Machine string               `json:"machine" doc:"from which the hosts were checked"`
	Checked time.Time            `json:"checked" doc:"when the last run or check ended"`
	Outcome engine.Outcome       `json:"outcome" enum:"ok|unchanged|reverted|partial|interrupted|running|cut off" doc:"how it ended"`
	ByCheck bool                 `json:"by_check,omitempty" doc:"whether it was 'certbook check' or the check of a repair, which write no log"`
	Error   string               `json:"error,omitempty" doc:"why it failed"`
	Waits   bool                 `json:"waits,omitempty" doc:"it only waits for somebody, such as the owner of an external CA"`
	Run     *Run                 `json:"run,omitempty" doc:"the last run; checks that found nothing to do are not counted"`
	NextDue time.Time            `json:"next_due,omitzero" doc:"when the next certificate is due to be renewed"`
	Hosts   []overview.HostCheck `json:"hosts" doc:"what was found on each host, as in 'certbook check -o json'"`

	Next []string `json:"next,omitempty" examples:"[[fix the problem and try again]]" doc:"what to do about the last run"`

	Warnings []string `json:"warnings,omitempty" examples:"[['m1, m2: the key was not replaced']]" doc:"if the last result is that of a run: its warnings, each once after its hosts"`

	Replaced []report.Replaced `json:"replaced,omitempty" doc:"the certificates of administrators that runs have replaced, until they expire"`

	Unchecked []string `json:"unchecked,omitempty" examples:"[[m2]]" doc:"hosts whose files a run has changed without checking the certificates afterwards"`
	FromLogs  bool     `json:"from_logs,omitempty" doc:"no check was stored: hosts has only the certificates that runs have replaced"`

	Postponed  []string     `json:"postponed,omitempty" examples:"[[only on Sundays]]" doc:"why the last run or check has left work to a later one"`
	Unfinished []Unfinished `json:"unfinished,omitempty" doc:"runs that have left changes halfway, and were neither finished nor undone"`
	Locks      []Lock       `json:"locks,omitempty" doc:"abandoned locks that will stop the next renewal"`

	Faults []string `json:"faults,omitempty" examples:"[['--metrics: no such directory']]" doc:"why the last result has not reached the status, the metrics or a channel"`

	route    []advice.Step     // It is set by Diagnose.
	choice   engine.HostChoice // of its last run
	flags    string            // that commands need to find its runs, such as " --run-dir runs"
	noMaster bool              // Its last run has only found that this machine has no certificates.
	partial  bool              // it is about some of the hosts only
	changed  []string          // hosts whose certificates the run may have replaced
	holders  []string          // hosts that are known to have certificates, unlike a bastion

	members  []string  // hosts whose records are kept, although the run has not seen them
	worked   []string  // hosts that the run or check has worked on
	surveyed []string  // hosts whose files it has read, without a look at their processes
	unread   []string  // masters that it has left out and not read
	started  time.Time // when it began

	earlier map[string]time.Time // hosts on which only earlier attempts have worked, and until when
}

// Run is a run that has ended.
type Run struct {
	ID       string         `json:"id" doc:"ID of the run"`
	Playbook string         `json:"playbook" doc:"name of its playbook"`
	Ended    time.Time      `json:"ended" doc:"when it ended"`
	Outcome  engine.Outcome `json:"outcome" enum:"ok|unchanged|reverted|partial|interrupted|running|cut off" doc:"how it ended"`
	Renewed  int            `json:"renewed" doc:"number of certificates that it renewed"`
	Changed  bool           `json:"changed" doc:"whether it changed anything"`

	Postponed bool `json:"postponed,omitempty" doc:"whether it has left work to a later run"`
}

// Of returns what a run or a plan found. in says how it was started.
func Of(rep *engine.Report, in *engine.Invocation, now time.Time) Cluster {
	c := newCluster(in, now)
	c.add(rep, in)
	return c
}

func (c *Cluster) add(rep *engine.Report, in *engine.Invocation) {
	c.Outcome, c.Hosts = rep.Outcome, overview.New(rep, c.Checked).Hosts
	for i, h := range c.Hosts {
		if due := rep.Hosts[h.Host].Due; len(h.Unchecked) > 0 && h.Expiry != nil && !due.IsZero() { // those may be due first
			h.Expiry.NextDue = min(h.Expiry.NextDue, due.UTC().Format(time.RFC3339))
		}
		c.Hosts[i].Host = c.hostName(h.Host)
		c.worked = append(c.worked, c.hostName(h.Host))
		if !slices.ContainsFunc(rep.Steps[h.Host], hasLookedAtProcesses) {
			c.surveyed = append(c.surveyed, c.hostName(h.Host))
		}
	}
	c.started = rep.Run.Started
	c.addLeftOut(rep.LeftOut)
	if rep.Err != nil {
		c.Error, c.Waits = report.Failures(rep), rep.AttentionOnly
	}
	c.choice, c.partial, c.Postponed = in.HostChoice, in.Limit != "", report.NotNow(rep, rep.Postponed())
	if rep.Run.Plan {
		return
	}
	c.Run = &Run{ID: rep.Run.ID, Playbook: strings.TrimSuffix(filepath.Base(in.Playbook), ".yaml"), Ended: c.Checked, Outcome: rep.Outcome, Postponed: len(c.Postponed) > 0}
	c.Warnings = report.WarningLines(rep)
	for _, old := range report.ReplacedIn(rep) {
		old.Host = c.hostName(old.Host)
		c.Replaced = append(c.Replaced, old)
	}
	c.earlier = map[string]time.Time{}
	for host, steps := range rep.Steps {
		if n := len(steps); n > 0 && steps[n-1].Started.Before(rep.Run.Started) {
			c.earlier[c.hostName(host)] = steps[n-1].Started
		}
		if rep.Hosts[host].Outdated {
			c.changed = append(c.changed, c.hostName(host))
		}
		for _, s := range steps {
			if s.Outdated {
				c.holders = append(c.holders, c.hostName(host))
			}
			if s.Status != engine.StatusChanged {
				continue
			}
			c.Run.Changed = true
			for _, change := range s.Done {
				if change.After["not_after"] != "" {
					c.Run.Renewed++
					c.holders = append(c.holders, c.hostName(host))
				}
			}
		}
	}
}

func hasLookedAtProcesses(step *engine.StepReport) bool {
	_, isProof := step.Outputs.(certs.Proofs)
	return isProof
}

// addLeftOut adds the masters that a run has left out, if it has looked at certificates at all. leftOut may be nil.
func (c *Cluster) addLeftOut(leftOut *engine.Report) {
	checked := slices.IndexFunc(c.Hosts, func(h overview.HostCheck) bool { return h.Expiry != nil })
	if leftOut == nil || checked < 0 {
		return
	}
	othersMayHaveTimers := c.Hosts[checked].Expiry.Trust.Unattended // Then it is no problem that this one cannot read them.
	for _, h := range overview.New(leftOut, c.Checked).Hosts {
		if h.Expiry != nil {
			h.FilesOnly = true
			c.Hosts, c.surveyed = append(c.Hosts, h), append(c.surveyed, h.Host)
		} else if !othersMayHaveTimers {
			c.unread = append(c.unread, h.Host)
		}
	}
}

// hostName returns the name of a host for people elsewhere. Without an inventory, the only host is
// called localhost, as on every other machine.
func (c Cluster) hostName(host string) string {
	if c.Inventory == "" {
		return cmp.Or(c.Machine, host)
	}
	return host
}

// Failed returns what is known if not even a check could begin.
func Failed(in *engine.Invocation, reason string, now time.Time) Cluster {
	c := newCluster(in, now)
	c.partial = true
	c.Fail(reason)
	return c
}

func newCluster(in *engine.Invocation, now time.Time) Cluster {
	machine, _ := os.Hostname() // "" if unknown
	return Cluster{Given: in.Cluster, Inventory: in.Inventory, Root: in.Root, Machine: machine, Checked: now.UTC().Truncate(time.Second)}
}

// Fail records that a check has failed without a change.
func (c *Cluster) Fail(reason string) { c.Outcome, c.Error = engine.OutcomeUnchanged, reason }

// Name returns what people call the cluster: its name, its inventory, or the name of this machine.
func (c Cluster) Name() string {
	return display.Line(cmp.Or(c.Given, c.Inventory, c.Machine, "this machine"))
}

// overview returns what was found, as of the time when it was found.
func (c Cluster) overview() overview.Overview {
	return overview.Overview{Time: c.Checked, Hosts: c.Hosts}
}

// attention returns what needs attention on the hosts, each finding once, with its hosts.
func (c Cluster) attention() []problem {
	var list []problem
	for _, h := range c.Hosts {
		for _, f := range h.Findings {
			if lacksInventory := c.Inventory != "" && f.Advice.HasCommand() && f.Advice.Flags == ""; lacksInventory {
				f = f.With(c.readerScope().Complete(f.Advice))
			}
			i := slices.IndexFunc(list, func(p problem) bool { return p.Finding == f })
			if i < 0 {
				i = len(list)
				list = append(list, problem{Finding: f})
			}
			list[i].hosts = append(list[i].hosts, h.Host)
		}
	}
	slices.SortStableFunc(list, func(a, b problem) int { return a.Compare(b.Finding) })
	return list
}

// problem is a finding and the hosts that have it.
type problem struct {
	engine.Finding
	hosts []string
}
