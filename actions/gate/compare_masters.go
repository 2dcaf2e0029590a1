package gate

import (
	"context"
	"slices"

	"certbook/actions/internal/pki"
	"certbook/engine"
)

// compareMasters concludes from what was found on each master how the control plane is.
type compareMasters struct {
	Masters []master `yaml:"masters" required:"true" examples:"[[{name: m1, checked: true, etcd_expired: 2}]]" doc:"every master, also those that were not checked: its name; checked; cas, node, unconfirmed, etcd_expired, api_expired and control_plane_expired of check-expiry; held of lock-cluster; due, whether it gets new certificates; cannot_wait of find-work"`
}

// master is what earlier steps have found on one master.
type master struct {
	Name         string   `yaml:"name" examples:"[m1]" doc:"its name in the inventory"`
	Checked      bool     `yaml:"checked" doc:"whether check-expiry has run there"`
	CAs          string   `yaml:"cas" examples:"[9f86d081]" doc:"of check-expiry"`
	Node         string   `yaml:"node" examples:"[node-a]" doc:"of check-expiry"`
	Unconfirmed  []string `yaml:"unconfirmed" examples:"[[node-c]]" doc:"of trust of check-expiry"`
	EtcdExpired  int      `yaml:"etcd_expired" examples:"[2]" doc:"of check-expiry"`
	APIExpired   int      `yaml:"api_expired" examples:"[4]" doc:"of check-expiry"`
	PlaneExpired int      `yaml:"control_plane_expired" examples:"[6]" doc:"of check-expiry"`
	Held         bool     `yaml:"held" doc:"of lock-cluster"`
	Due          bool     `yaml:"due" doc:"whether it gets new certificates"`
	CannotWait   bool     `yaml:"cannot_wait" doc:"of find-work"`
}

// comparison is what compareMasters concludes.
type comparison struct {
	Quorum     bool     `expr:"have_quorum" doc:"whether a renewed member of etcd finds a quorum: its certificates have expired on at most one master, or are known to be valid on most" json:"have_quorum"`
	SameCAs    bool     `expr:"have_same_cas" doc:"whether all checked masters have the same CAs, and no other master may disagree about one that was replaced" json:"have_same_cas"`
	Down       bool     `expr:"are_down" doc:"whether no majority of etcd or no API server is known to have valid certificates, or some have expired and no API server answers" json:"are_down"`
	Due        bool     `expr:"need_certificates" doc:"whether any master gets new certificates" json:"need_certificates"`
	CannotWait bool     `expr:"cannot_wait" doc:"whether any master cannot wait for certificates that are signed elsewhere" json:"cannot_wait"`
	Expired    []string `expr:"expired" doc:"the masters with an expired certificate that the control plane needs" json:"expired"`
}

// CompareMastersSpec describes the action compare-masters.
func CompareMastersSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &compareMasters{} },
		Outputs: comparison{},
		Summary: "conclude from all masters whether they can be renewed one at a time",
		Doc: `Reads and changes nothing on the host. A master that was not checked counts for the
size of etcd, but never as working. In the shipped playbooks this is the step
all_masters.`,
		Example: `- id: all_masters
  action: compare-masters
  with:
    masters:
      - {name: m1, checked: true}
      - {name: m2, checked: true, etcd_expired: 2}
      - {name: m3}
- id: quorum
  action: assert
  with: {that: "${steps.all_masters.have_quorum}"}`,
	}
}

// Check implements engine.Action.
func (a *compareMasters) Check(context.Context, engine.Probe) (engine.Result, error) {
	out := comparison{Expired: []string{}, SameCAs: a.haveSameCAs()}
	var etcd, api pki.Servers
	apiAnswers := false
	for _, m := range a.Masters {
		if m.Checked {
			etcd.Add(m.EtcdExpired > 0)
			api.Add(m.APIExpired > 0)
		} else {
			etcd.Unchecked++
		}
		if m.PlaneExpired > 0 {
			out.Expired = append(out.Expired, m.Name)
		}
		apiAnswers = apiAnswers || m.Held // Only a working API server can have granted the cluster's lock.
		out.Due = out.Due || m.Due
		out.CannotWait = out.CannotWait || m.CannotWait
	}
	apiIsDown := api.Valid == 0 || api.Expired > 0 && !apiAnswers
	out.Down = apiIsDown || !etcd.HasMajority()
	out.Quorum = !pki.QuorumLost(etcd)
	return engine.Result{Outputs: out}, nil
}

// haveSameCAs reports whether the masters agree about their CAs. They do not if one has a replaced CA
// that a master which was not checked may not have.
func (a *compareMasters) haveSameCAs() bool {
	fingerprints := map[string]bool{}
	for _, m := range a.Masters {
		if m.CAs != "" {
			fingerprints[m.CAs] = true
		}
		for _, node := range m.Unconfirmed {
			if !slices.ContainsFunc(a.Masters, func(other master) bool { return other.Checked && other.Node == node }) {
				return false
			}
		}
	}
	return len(fingerprints) < 2
}
