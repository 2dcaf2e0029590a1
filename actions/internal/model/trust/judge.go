package trust

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/pki"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Verdict is what follows for one host from the whole cluster.
type Verdict struct {
	Findings []engine.Finding
	Mend     advice.Advice // What must restore or confirm its CAs before anything is renewed. It may be zero.
	Due      time.Time     // When a master that was not checked is due. It is zero if there is none.
	GetsKeys []string      // The CAs whose private key it lacks, so that Mend has another master sign its certificates.

	// NeedsOthers is set if its restoration has to wait for masters that are down. That is so if it works with
	// another CA, because the gate then protects it, and if its member of etcd must restart.
	NeedsOthers bool
}

// MendTheRest returns the advice for an API server that cannot be asked. Other findings usually have the cause.
func MendTheRest() advice.Advice {
	return advice.Manual(display.Message("mend what else is reported, until this works on the master: " +
		"kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes"))
}

// Judge returns the verdict of each host, by its name. Findings about a whole cluster are reported once,
// in the verdict of the master with the best view of it.
func Judge(hosts []Host) map[string]Verdict {
	all := map[string]Verdict{}
	var unreachable []string
	for _, h := range hosts {
		if h.Unreachable {
			unreachable = append(unreachable, h.Name)
		}
	}
	for _, c := range clusters(hosts) {
		current := slices.DeleteFunc(slices.Clone(c), func(h Host) bool { return h.Outdated })
		current.compare(all)
		c.requireOthers(all)
		witness := c.witness()
		v := all[witness.Name]
		// Masters that --limit leaves out are in the inventory, and get their own run. So the unchecked
		// masters are only judged if there are more of them than that.
		if others := c.unchecked(); len(others) > witness.Excluded {
			var ofOthers Verdict
			for _, m := range others {
				ofOthers.addMaster(witness, m)
			}
			v.Due = ofOthers.Due
			for _, f := range ofOthers.Findings {
				if len(others) <= witness.Excluded+len(unreachable) { // The inventory has them all.
					f = f.After(advice.Reach(unreachable...))
				}
				v.Findings = append(v.Findings, f)
			}
		}
		v.addNodes(witness.View, c)
		v.addRotations(current)
		v.addRevoked(current)
		if witness.Problem != "" {
			what := display.Message("the other masters and the nodes were not checked, because no API server could be asked: %s", witness.Problem)
			v.add(codes.APIDown, what, MendTheRest())
		}
		all[witness.Name] = v
	}
	return all
}

func (v *Verdict) add(code, what string, fix advice.Advice) {
	v.Findings = append(v.Findings, engine.Finding{Code: code, What: what}.With(fix))
}

// mismatch is an authority that is damaged on a master, or is not that of the cluster.
type mismatch struct{ host, authority, what string }

// compare adds the mismatches of the cluster's masters to their verdicts.
func (c cluster) compare(all map[string]Verdict) {
	right := map[string]Authority{}
	successions := map[string]pki.Succession{}
	isRotating := map[string]bool{}
	var mismatches []mismatch
	for _, h := range c {
		for _, a := range h.Authorities {
			if _, known := right[a.Name]; !known {
				right[a.Name] = c.source(a.Name).authority(a.Name)
				successions[a.Name] = c.succession(a.Name)
				isRotating[a.Name] = c.rotating(a.Name)
			}
			rotating := isRotating[a.Name]
			mayGetKey := !a.Pending && (rotating || a.is(right[a.Name]))
			switch {
			case successions[a.Name].IsBehind(h.Name):
				mismatches = append(mismatches, mismatch{h.Name, a.Name, whyBehind(a, successions[a.Name], rotating)})
				v := all[h.Name]
				v.NeedsOthers = true
				all[h.Name] = v
			case mayGetKey && a.MustSign && len(c.signers(a)) > 0:
				what := display.Message("the private key of %s is missing, so this master cannot replace its damaged certificates by itself; %s can sign them",
					a.Path, display.Names(c.signers(a), mostNames))
				mismatches = append(mismatches, mismatch{h.Name, a.Name, what})
				v := all[h.Name]
				v.GetsKeys = append(v.GetsKeys, a.Name)
				all[h.Name] = v
			case rotating && a.Damage != "":
				v := all[h.Name]
				cure := c.mendDuringRotation(a)
				v.add(codes.CADamaged, a.Damage, cure)
				if a.Name != pki.SA {
					v.Mend = cmp.Or(v.Mend, cure)
				}
				all[h.Name] = v
			case rotating, a.Pending, a.is(right[a.Name]):
			default:
				differs := display.Message("%s differs from that of %s", a.Path, display.Names(c.with(right[a.Name]), mostNames))
				mismatches = append(mismatches, mismatch{h.Name, a.Name, cmp.Or(a.Damage, differs)})
				restartsEtcd := a.Name == pki.EtcdCA
				v := all[h.Name]
				v.NeedsOthers = v.NeedsOthers || a.Damage == "" || restartsEtcd
				all[h.Name] = v
			}
		}
	}
	var names []string
	for _, m := range mismatches {
		names = append(names, m.authority)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	lost := c.lostFiles(names, right)
	for _, m := range mismatches {
		cure := c.restoration(m.authority, names, right)
		if len(lost) > 0 { // No run can bring a master back without them.
			cure = bringBack(lost)
		}
		v := all[m.host]
		v.add(codes.CADamaged, m.what, cure)
		if m.authority != pki.SA || len(lost) > 0 { // No certificate depends on SA, so a renewal need not wait for a run that restores it.
			v.Mend = cmp.Or(v.Mend, cure)
		}
		all[m.host] = v
	}
}

// restoration returns the advice for a mismatch of one authority. names are all authorities with a
// mismatch. If one master has the right version of each of them, a single command restores them all.
func (c cluster) restoration(authority string, names []string, right map[string]Authority) advice.Advice {
	if c.lostSuccessor(authority) {
		return c.withoutSuccessor(authority)
	}
	names = slices.DeleteFunc(slices.Clone(names), c.lostSuccessor)
	for _, h := range c {
		lacksOne := slices.ContainsFunc(names, func(name string) bool {
			own := h.authority(name)
			return c.succession(name).IsBehind(h.Name) || !own.is(right[name]) || own.Private != right[name].Private
		})
		if !lacksOne {
			return restore(h.Name, names...)
		}
	}
	isDisputed := func(name string) bool {
		return slices.ContainsFunc(c.without(c.succession(name).Behind), func(h Host) bool {
			own := h.authority(name)
			return own.Damage == "" && own.Key != "" && own.Key != right[name].Key
		})
	}
	if !slices.ContainsFunc(names, isDisputed) { // The run finds a source for each of them.
		return restore("", names...)
	}
	return restore(c.source(authority).Name, authority)
}

// requireOthers finds the masters on which a run would refuse to issue certificates under a replaced
// CA, because it cannot tell whether all others have that CA.
func (c cluster) requireOthers(all map[string]Verdict) {
	for _, h := range c {
		unknown := slices.DeleteFunc(slices.Clone(h.Unconfirmed), func(node string) bool {
			return slices.ContainsFunc(c, func(other Host) bool { return other.Node == node })
		})
		if v := all[h.Name]; len(unknown) > h.Excluded && !h.Outdated {
			v.Mend = cmp.Or(v.Mend, checkAll)
			all[h.Name] = v
		}
	}
}

var checkAll = advice.Manual(display.Message("run 'certbook check' with an inventory of all masters, which 'certbook init' writes"))

// is reports whether an authority is sound, and the same as another one.
func (a Authority) is(other Authority) bool {
	return a.Damage == "" && a.Key == other.Key && a.SHA256 == other.SHA256
}

// restore returns the command that mends authorities, with those of a master unless from is "".
func restore(from string, names ...string) advice.Advice {
	if from == "" {
		return advice.Run(advice.Restore, advice.List("cas", names...))
	}
	return advice.Run(advice.Restore, advice.List("cas", names...), "from="+from)
}

const mostNames = 8

// source returns the master whose authority is the right one, or the zero value if all are damaged.
func (c cluster) source(name string) Host {
	if s := c.succession(name); len(s.Behind) > 0 {
		c = c.only(s.Ahead)
	}
	intact := slices.DeleteFunc(slices.Clone(c), func(h Host) bool {
		a := h.authority(name)
		return a.Key == "" || a.Damage != ""
	})
	if len(intact) == 0 {
		return Host{}
	}
	return pki.ChooseSource(intact, func(h Host) pki.Candidate {
		a := h.authority(name)
		return pki.Candidate{KeyID: a.Key, Signed: a.Signed, Written: parse(a.Written), NotAfter: parse(a.NotAfter), HasPrivateKey: a.Private}
	})
}

// with returns the masters that have an authority.
func (c cluster) with(right Authority) (names []string) {
	for _, h := range c {
		if h.authority(right.Name).is(right) {
			names = append(names, h.Name)
		}
	}
	return names
}

// signers returns the masters that have an authority together with its private key. If there are none, it returns
// those on which a rotation still keeps that key.
func (c cluster) signers(a Authority) []string {
	lacksKey := func(h Host) bool { return !h.authority(a.Name).Private }
	if names := slices.DeleteFunc(slices.Clone(c), lacksKey).with(a); len(names) > 0 {
		return names
	}
	var keepers []string
	for _, h := range c {
		if own := h.authority(a.Name); own.SHA256 == a.SHA256 && own.hasOnlyKeptKey() {
			keepers = append(keepers, h.Name)
		}
	}
	return keepers
}

// addMaster judges a master by what it serves.
func (v *Verdict) addMaster(witness Host, m Master) {
	if m.Problem != "" {
		v.add(codes.MasterNotChecked, display.Message("the master %s was not checked, and its API server does not answer: %s", m.Node, m.Problem), checkAll)
	}
	if len(m.Served) == 0 {
		return
	}
	for _, s := range m.Served {
		if s.Namesake {
			v.add(codes.MasterNotChecked, display.Message("the master %s was not checked, and its certificate %s is not signed by %s of this one", m.Node, s.Name, witness.authority(s.CA).Path), checkAll)
		}
	}
	first := slices.MinFunc(m.Served, func(a, b Served) int { return strings.Compare(a.NotAfter, b.NotAfter) })
	now, end := parse(witness.Time), parse(first.NotAfter)
	due := end.Add(-witness.Before)
	if witness.Unattended { // The other master may have a timer of its own, which gets some time to act first.
		due = due.Add(witness.Before / 4)
	}
	if v.Due.IsZero() || due.Before(v.Due) {
		v.Due = due
	}
	cure := advice.Manual(display.Message("run 'certbook run' on that master, or here with an inventory that has it"))
	switch {
	case now.After(end):
		v.add(codes.MasterNotChecked, display.Message("the master %s was not checked, and its certificate %s expired on %s", m.Node, first.Name, end.Format(time.DateOnly)), cure)
	case !now.Before(due):
		v.add(codes.MasterNotChecked, display.Message("the master %s was not checked, and its certificate %s expires on %s", m.Node, first.Name, end.Format(time.DateOnly)), cure)
	}
}

// addNodes reports the silent nodes.
func (v *Verdict) addNodes(view View, c cluster) {
	for _, n := range view.Silent {
		i := slices.IndexFunc(c, func(h Host) bool { return h.Node == n.Node })
		switch {
		case i >= 0 && c[i].Explained:
		case i >= 0 || slices.ContainsFunc(view.Masters, func(m Master) bool { return m.Node == n.Node }):
			v.add(codes.MasterSilent, display.Message("the kubelet of the master %s has not reported since %s", n.Node, n.Heard),
				advice.Manual(display.Message("on that master: certbook check; journalctl -u kubelet")))
		default:
			v.add(codes.WorkerSilent, display.Message("the kubelet of the worker %s has not reported since %s: its certificate may have expired", n.Node, n.Heard), advice.Run(advice.Kubelets))
		}
	}
	if view.More > 0 {
		v.add(codes.WorkerSilent, display.Message("the kubelets of %d more nodes no longer report", view.More), advice.Run(advice.Kubelets))
	}
}

// parse returns the time of a stamp, zero if there is none.
func parse(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}
