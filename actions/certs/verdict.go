package certs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/pki"
	"certbook/actions/internal/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// Controller is what check-expiry knows of how it was started.
type Controller struct {
	Now        func() time.Time // its clock; may be nil
	Unattended bool             // a timer has started the run
	Excluded   int              // how many masters of the inventory --limit leaves out

	// Flags returns what makes 'certbook run' of a playbook work on the same hosts, with a space in
	// front. ok is false if the inventory lacks the hosts for that playbook. It may be nil.
	Flags func(playbook string) (flags string, ok bool)
}

// seen is what the steps of a run have last found on a host.
type seen struct {
	Expiry
	proofs   Proofs
	outdated bool     // its files have been changed since
	changed  bool     // a step has changed the host, or would
	works    bool     // the playbook has a step that can change the host
	renews   bool     // and one that renews its certificates
	etcd     bool     // a plan would renew the etcd of Kubespray or KubeKey
	planned  []string // the subjects of the changes that a plan would make
}

func lastSeen(steps []*engine.StepReport) (s seen) {
	for _, step := range steps {
		switch out := step.Outputs.(type) {
		case Expiry:
			s.Expiry, s.outdated = out, step.Outdated
		case Proofs:
			if !step.Outdated {
				s.proofs = out
			}
		}
		if step.Status == engine.StatusPlanned {
			s.etcd = s.etcd || step.Action == "renew-etcd-certs"
			for _, c := range step.Changes {
				s.planned = append(s.planned, c.Subject)
			}
		}
		s.works, s.renews = s.works || step.Effect == engine.Changes, s.renews || step.Action == "renew-certs"
		s.changed = s.changed || step.Status == engine.StatusChanged || step.Status == engine.StatusPlanned
	}
	return s
}

// modelOf returns the model of trust for the hosts of a run.
func modelOf(rep *engine.Report) (hosts []trust.Host) {
	waited := false // a step has given the nodes time to come back, and reports those that have not
	for _, steps := range rep.Steps {
		waited = waited || slices.ContainsFunc(steps, func(s *engine.StepReport) bool { return s.Action == "check-cluster" && !s.Disabled })
	}
	for _, name := range rep.Order {
		s := lastSeen(rep.Steps[name])
		before, _ := schema.ParseDuration(s.DueWithin) // 0 if the host was not checked
		h := trust.Host{Name: name, Node: s.Node, Held: s.Trust, View: s.proofs.Cluster, Before: before.Std(), Outdated: s.outdated, Explained: s.changed || s.KubeletDue > 0}
		if waited {
			h.Silent, h.More = nil, 0
		}
		if s.PlaneExpired > 0 || h.Problem != "" && s.Expired+s.Broken+s.Unreadable > 0 { // the cause is reported
			h.Problem, h.Silent, h.More = "", nil, 0
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// conclude adds to a report what follows from all of its hosts together. From then on, everything that
// needs attention is a finding whose cure fits the state of the whole cluster.
func (c Controller) conclude(rep *engine.Report) {
	model := modelOf(rep)
	verdicts, unchecked := trust.Judge(model), trust.Unchecked(model)
	only, cluster := map[string]string{}, map[string][]string{}
	for _, masters := range trust.Several(model) { // a run is for one cluster
		for _, name := range masters {
			only[name], cluster[name] = " "+engine.Command{Argv: []string{"--masters", strings.Join(masters, ",")}}.Line(), masters
		}
	}
	all := renewal(rep, rep.Order)
	for _, name := range rep.Order {
		renew := all
		if cluster[name] != nil {
			renew = renewal(rep, cluster[name])
		}
		h, v, s := rep.Hosts[name], verdicts[name], lastSeen(rep.Steps[name])
		h.Unchecked = unchecked[name]
		if !v.Due.IsZero() && v.Due.Before(h.Due) {
			h.Due = v.Due
		}
		h.Findings = slices.DeleteFunc(slices.Concat(v.Findings, h.Findings), s.aboutToMend)
		if s.works && !s.renews { // such as external-etcd, after which scripts renew if it has succeeded
			h.Findings = slices.DeleteFunc(h.Findings, func(f engine.Finding) bool {
				return f.Renewal && strings.HasPrefix(f.What, group{state: kube.Due}.what())
			})
		}
		if left := Unproven(s.proofs.Uses); len(left) > 0 && len(h.Findings) == 0 && !s.changed && h.Err == nil {
			h.Findings = []engine.Finding{{What: describeUse(left[len(left)-1]), Cure: display.Message("find out why on the host: journalctl -u kubelet")}}
		}
		first := cmp.Or(v.Mend, s.extension(h.Findings))
		for i, f := range h.Findings {
			if f.Cure == kube.Renew {
				f.Cure = renew
			}
			if f.Cure == renew || strings.HasPrefix(f.Cure, kube.Extend) {
				f.Cure = cmp.Or(first, f.Cure)
			}
			h.Findings[i].Cure = c.forSameHosts(f.Cure, only[name])
		}
	}
}

// renewal returns the command that renews these masters.
func renewal(rep *engine.Report, masters []string) string {
	if QuorumLost(len(masters), func(i int) *Expiry {
		if s := lastSeen(rep.Steps[masters[i]]); s.DueWithin != "" && !s.outdated {
			return &s.Expiry
		}
		return nil
	}) {
		return kube.Recover
	}
	return kube.Renew
}

// extension returns the cure for the host's CAs if one has expired, so that it can sign nothing that
// works, or "".
func (s seen) extension(findings []engine.Finding) string {
	i := slices.IndexFunc(findings, func(f engine.Finding) bool { return strings.HasPrefix(f.Cure, kube.Extend) })
	if i < 0 || !slices.ContainsFunc(s.Certificates, func(c Certificate) bool { return c.IsCA && c.Fault == "" && c.State == string(kube.Expired) }) {
		return ""
	}
	return findings[i].Cure
}

// aboutToMend reports whether a finding is about a process that the plan restarts, or CAs or files of
// etcd that it replaces.
func (s seen) aboutToMend(f engine.Finding) bool {
	for _, u := range Unproven(s.proofs.Uses) {
		if f.What == describeUse(u) && slices.Contains(s.planned, u.Component) {
			return true
		}
	}
	return s.etcd && f.Cure == kube.SystemdEtcd ||
		strings.HasPrefix(f.Cure, kube.Extend) && slices.ContainsFunc(s.Trust.Authorities, func(a trust.Authority) bool { return a.Pending })
}

// forSameHosts completes a cure that is a run of a playbook. only selects one of several clusters.
func (c Controller) forSameHosts(cure, only string) string {
	rest, run := strings.CutPrefix(cure, "certbook run ")
	if !run {
		return cure
	}
	if cure += only; c.Flags == nil {
		return cure
	}
	playbook, _, _ := strings.Cut(rest, " ")
	flags, ok := c.Flags(playbook)
	if !ok {
		return display.Message("name the workers in the group workers of an inventory, then: %s", cure+flags)
	}
	return cure + flags
}

// QuorumLost reports whether etcd's certificates fail on so many of n masters that they cannot be
// renewed one after the other. expiry returns nil for a master that was not checked.
func QuorumLost(n int, expiry func(i int) *Expiry) bool {
	var etcd pki.Servers
	for i := range n {
		if e := expiry(i); e != nil {
			etcd.Add(e.EtcdExpired > 0)
		} else {
			etcd.Unchecked++
		}
	}
	return pki.QuorumLost(etcd)
}
