package ca

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/pki"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// chooseCAs decides which CAs all hosts must have.
type chooseCAs struct {
	Found    []pki.HostCA    `yaml:"found" required:"true" examples:"[[{name: ca, host: m1}]]" doc:"the output cas of read-cas, of all masters and hosts of etcd, in one list"`
	Names    []string        `yaml:"names" default:"[ca, etcd-ca, front-proxy-ca]" doc:"which of ca, etcd-ca, front-proxy-ca and sa"`
	From     string          `yaml:"from" examples:"[m1]" doc:"the host whose files are right; needed if hosts have different keys"`
	Minority bool            `yaml:"minority" doc:"accept that host even if more hosts use another key"`
	Adopt    []string        `yaml:"adopt" examples:"[[m3]]" doc:"masters that may be changed although most of their keys are those of another cluster"`
	Extend   bool            `yaml:"extend" doc:"have CAs signed again that have less than nine tenths of validity left"`
	Validity schema.Duration `yaml:"validity" default:"3650d" doc:"how long a certificate is valid if it is signed again; with 0, none is"`
}

// choice is what chooseCAs decides.
type choice struct {
	CAs     []pki.ChosenCA `expr:"cas" doc:"what all hosts must have; for install-cas" json:"cas"`
	Working []string       `expr:"working" examples:"[[m2]]" doc:"the hosts that get other files although their own let them work" json:"working"`
	Down    bool           `expr:"down" doc:"whether expired CAs or certificates leave no API server, or etcd without a quorum" json:"down"`
}

// ChooseCAsSpec describes the action choose-cas.
func ChooseCAsSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &chooseCAs{} },
		Outputs: choice{},
		Summary: "decide which CAs all hosts must have, and which are signed again",
		Doc: `The source of a CA is the host in from, whose certificate must fit its key. Without
from, all hosts must agree on the key, and the certificate that ends last is taken;
if none is left, a copy; if there is no copy, a new one is signed for the issuer
that the certificates of this key name.

It fails if a key is lost, or if a CA must be signed again but is signed by another
CA or has its key elsewhere. It changes nothing.`,
		Example: example,
	}
}

const example = `- id: own_cas
  action: read-cas
- id: chosen
  action: choose-cas
  once: true
  with:
    found: ${flatten(map(values(hosts), .steps?.own_cas?.cas ?? []))}
    from: m1`

const day = 24 * time.Hour

// Validate implements engine.Validator.
func (a *chooseCAs) Validate() error {
	if err := pki.CheckNames(a.Names); err != nil {
		return err
	}
	switch v := a.Validity.Std(); {
	case a.Extend && slices.Contains(a.Names, pki.SA):
		return display.Errorf("sa does not expire; leave it out")
	case v != 0 && (v < day || v > 100*366*day):
		return display.Errorf("a CA must be valid for between a day and a hundred years, not %s; ten years are 3650d", display.Duration(v))
	case a.From != "" && !slices.Contains(pki.HostsOf(a.Found), a.From):
		return display.Errorf("from: %q is not a master of this run; choose among %s", a.From, strings.Join(pki.HostsOf(a.Found), ", "))
	}
	return nil
}

// Check implements engine.Action.
func (a *chooseCAs) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	now, err := p.Now(ctx)
	if err != nil {
		return engine.Result{}, err
	}
	out := choice{Down: a.down()}
	var changed, broken []pki.HostCA
	for _, name := range pki.Names {
		holders := pki.Where(a.Found, func(h pki.HostCA) bool { return h.Name == name && (h.Master || name == pki.EtcdCA) })
		if len(holders) == 0 {
			continue
		}
		if !slices.Contains(a.Names, name) {
			if err := a.canSkip(holders, now); err != nil {
				return engine.Result{}, err
			}
			continue
		}
		if rotating := pki.Where(holders, func(h pki.HostCA) bool { return h.Members().Stage() != "" }); len(rotating) > 0 {
			return engine.Result{}, display.Errorf("a rotation of %s has begun; finish it, or leave it out of cas; 'certbook check' shows the next command", name)
		}
		w, err := a.choose(holders, now)
		if err == nil {
			err = a.oneCluster(w.From, pki.HostsOf(holders))
		}
		if err != nil {
			return engine.Result{}, err
		}
		out.CAs = append(out.CAs, w)
		changed = append(changed, pki.Where(holders, func(h pki.HostCA) bool { return !w.Is(h.Public) || w.ReplacesKey(h) })...)
		broken = append(broken, pki.Where(holders, func(h pki.HostCA) bool { return !h.Sound() || h.Serves && (h.Expired || h.Identity() != w.KeyID) })...)
	}
	out.Working = slices.DeleteFunc(pki.HostsOf(changed), func(h string) bool { return slices.Contains(pki.HostsOf(broken), h) })
	return engine.Result{Outputs: out}, nil
}

func (a *chooseCAs) down() bool {
	count := func(name string) (valid, all int) {
		servers := pki.Where(a.Found, func(h pki.HostCA) bool { return h.Name == name && h.Serves })
		return len(pki.Where(servers, func(h pki.HostCA) bool { return !h.Expired })), len(servers)
	}
	api, _ := count(pki.ClusterCA)
	etcd, members := count(pki.EtcdCA)
	return api == 0 || members > 0 && 2*etcd <= members
}

// canSkip returns an error if a CA that was not asked for would keep a host from working afterwards.
func (a *chooseCAs) canSkip(holders []pki.HostCA, now time.Time) error {
	for _, h := range holders {
		switch {
		case h.Public == "" || h.KeyID != "" && !h.Sound():
			return display.Errorf("%s; run 'certbook run restore-ca' with %s in cas", h.Problem(), h.Name)
		case a.Extend && h.Serves && now.After(h.End()):
			return display.Errorf("%s on %s has expired, too; add %s to cas", h.File, h.Host, h.Name)
		}
	}
	return nil
}

// oneCluster returns an error if a host uses more keys of its own than it shares with the source. It
// may belong to another cluster, which would not survive the change.
func (a *chooseCAs) oneCluster(source string, hosts []string) error {
	theirs, balance := map[string]string{}, map[string]int{}
	for _, h := range pki.Where(a.Found, func(h pki.HostCA) bool { return h.Host == source }) {
		theirs[h.Name] = h.Identity()
	}
	for _, h := range pki.Where(a.Found, func(h pki.HostCA) bool { return theirs[h.Name] != "" }) {
		if h.Identity() == theirs[h.Name] {
			balance[h.Host]++
		} else if h.Sound() && h.InUse {
			balance[h.Host]--
		}
	}
	foreign := slices.DeleteFunc(hosts, func(h string) bool { return balance[h] >= 0 || slices.Contains(a.Adopt, h) })
	if len(foreign) > 0 {
		return display.Errorf("most keys on %s are not those of %s, as in another cluster; use an inventory of one cluster, or add --set 'adopt=[%[1]s]' if you are sure", strings.Join(foreign, ", "), source)
	}
	return nil
}

// choose decides about one pair.
func (a *chooseCAs) choose(holders []pki.HostCA, now time.Time) (pki.ChosenCA, error) {
	src, err := a.source(holders)
	if err != nil {
		return pki.ChosenCA{}, err
	}
	w := pki.ChosenCA{Name: src.Name, KeyID: src.Identity(), Public: src.Best()}
	old, validity := pki.FirstCert(w.Public), a.Validity.Std()
	invalid := pki.InvalidAt(old, now)
	switch {
	case validity > 0 && (w.Public == "" || a.Extend && (invalid || src.End().Sub(now) < validity/10*9)):
		signers := pki.Where(append([]pki.HostCA{src}, holders...), func(h pki.HostCA) bool { return h.KeyID == w.KeyID })
		if len(signers) == 0 {
			return w, display.Errorf("no host of this run has the key of CA %s; add the host that has it to the group masters or etcd, or leave %[1]s out of cas and have it extended where its key is", w.Name)
		}
		if err := pki.CanSelfSign(old); err != nil {
			return w, display.Errorf("CA %s %w; leave it out of cas, and get a new certificate from its issuer", w.Name, err)
		}
		src, w.Until = signers[0], now.Add(validity).UTC().Format(time.RFC3339)
	case invalid || w.Public == "":
		return w, display.Errorf("%s has no valid certificate of CA %s; if no other master has one, run 'certbook run extend-ca'", src.Host, w.Name)
	}
	if w.From, w.File = src.Host, src.File; src.KeyID != "" {
		w.KeyFile = src.KeyFile
	}
	return w, a.canReach(w, holders, invalid)
}

// canReach returns an error if a host cannot get what is wanted. An extension reaches all hosts at once,
// so it only changes keys if the CA is of no use anyway.
func (a *chooseCAs) canReach(w pki.ChosenCA, holders []pki.HostCA, useless bool) error {
	for _, h := range holders {
		switch {
		case w.ReplacesKey(h) && (w.KeyFile == "" || !h.Master):
			return display.Errorf("%s needs the key of %s in %s, and cannot get it from %s; name a master that has it with --set from=HOST, or restore the file from a backup", h.Host, w.Name, h.KeyFile, w.From)
		case a.Extend && !useless && h.Master && (!h.Sound() || h.Identity() != w.KeyID):
			return display.Errorf("CA %s on %s is damaged or another one; run 'certbook run restore-ca' first", w.Name, h.Host)
		}
	}
	return nil
}

// source returns the host from which the others get a pair.
func (a *chooseCAs) source(holders []pki.HostCA) (pki.HostCA, error) {
	if a.From != "" {
		return a.named(holders)
	}
	usable := pki.Where(holders, func(h pki.HostCA) bool { return h.Sound() || h.Restorable() })
	if len(usable) == 0 {
		return pki.HostCA{}, display.Errorf("%s, and nothing on this host can replace it; restore it from a backup of your own, or add a master that has it to the inventory", holders[0].Problem())
	}
	rank := func(better bool) int { return map[bool]int{true: 1}[better] }
	src := slices.MaxFunc(usable, func(x, y pki.HostCA) int {
		return cmp.Or(rank(x.Sound())-rank(y.Sound()), x.End().Compare(y.End()), rank(x.KeyID != "")-rank(y.KeyID != ""))
	})
	if others := pki.Where(usable, func(h pki.HostCA) bool { return h.Identity() != src.Identity() }); len(others) > 0 {
		return src, display.Errorf("%s is not the same on %s and %s; name the master whose files are right with --set from=HOST", src.Name, src.Host, strings.Join(pki.HostsOf(others), ", "))
	}
	return src, nil
}

// named returns the pair of the host in From, unless that looks like a mistake.
func (a *chooseCAs) named(holders []pki.HostCA) (pki.HostCA, error) {
	i := slices.IndexFunc(holders, func(h pki.HostCA) bool { return h.Host == a.From })
	if i < 0 {
		return pki.HostCA{}, display.Errorf("%s has no %s; name another master in from", a.From, holders[0].Name)
	}
	src := holders[i]
	if !src.Sound() {
		return src, display.Errorf("%s; name another master in from, or none", src.Problem())
	}
	users := func(of pki.HostCA) []string {
		return pki.HostsOf(pki.Where(holders, func(h pki.HostCA) bool { return h.InUse && h.Identity() == of.Identity() }))
	}
	for _, h := range pki.Where(holders, pki.HostCA.Sound) {
		if len(users(h)) > len(users(src)) && !a.Minority {
			return src, display.Errorf("the cluster seems to use the %s of %s, not that of %s; use --set from=%s, or add --set minority=true if you are sure", src.Name, strings.Join(users(h), ", "), src.Host, h.Host)
		}
	}
	return src, nil
}
