package ca

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema/display"
)

// installCAs gives a host the chosen CAs.
type installCAs struct {
	CAs    []pki.ChosenCA `yaml:"cas" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output cas of choose-cas, or a part of it"`
	Host   string         `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Master bool           `yaml:"master" default:"${'masters' in host.groups}" doc:"whether it is a master; no other host gets a private key"`

	written   []string
	replaced  issue.Files
	workspace engine.Workspace
}

// InstallCAsSpec describes the action install-cas.
func InstallCAsSpec() engine.Spec {
	return engine.Spec{
		New: func(w engine.Workspace) engine.Action {
			return &installCAs{workspace: w, replaced: issue.Files{Dir: w.Replaced()}}
		},
		Outdates: true,
		Verb:     "write",
		Object:   "file",
		Summary:  "give a host the CAs that choose-cas has chosen",
		Doc: `Run it on the source of a CA first: there it restores the certificate, or signs a new
one with openssl. Other hosts get the same bytes from there. Other certificates of
the same CA are also replaced in the kubeconfigs in /etc/kubernetes, and in bundles
that components name; other CAs in these stay.

A private key passes from the source to a master through the controller's memory
only, and is checked before it is written. A master that has the right certificate
and no key gets none, unless a component names that file. Any other host is refused
if it seems to belong to another cluster. Replaced files are saved for a rollback.`,
		Example: example + `
- id: ca_files
  action: install-cas
  with: {cas: "${steps.chosen.cas}"}`,
	}
}

var _ engine.Reverter = (*installCAs)(nil)

// gap is what a host lacks of a wanted pair.
type gap struct {
	pki.ChosenCA
	own         Pair
	layout      kube.Layout
	public, key bool
	outdated    []kube.File
}

// gaps compares the host with those of the wanted pairs that it should have.
func (a *installCAs) gaps(ctx context.Context, p engine.Probe, list ...pki.ChosenCA) (gaps []gap, err error) {
	if len(list) == 0 {
		return nil, nil
	}
	layout, pairs, err := Survey(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, w := range list {
		own, ok := pairs[w.Name]
		if !ok {
			continue
		}
		if !a.Master && !pki.HasKey(own.Public, w.KeyID) && pki.KeyID(own.Key) != w.KeyID && !own.signedBy(pki.FirstCert(w.Public)) {
			return nil, display.Errorf("CA %s of %s is not in %s, and has signed nothing here; remove this host from the inventory if it belongs to another cluster, or let it join again", w.Name, w.From, own.File)
		}
		has := pki.HostCA{Master: a.Master, Public: own.Public, KeyFile: own.KeyFile, KeyID: pki.KeyID(own.Key), NeedsKey: own.NeedsKey}
		gaps = append(gaps, gap{ChosenCA: w, own: own, layout: layout, public: !w.Is(own.Public), key: a.Master && w.ReplacesKey(has), outdated: CopiesOf(layout, renews(w, pki.FirstCert(w.Public)), own.File)})
	}
	return gaps, nil
}

// WriteTakes is about how long it takes to replace a file.
const WriteTakes = 100 * time.Millisecond

// Check implements engine.Action.
func (a *installCAs) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	gaps, err := a.gaps(ctx, p, a.CAs...)
	for _, g := range gaps {
		if g.public && g.Until != "" && g.From == a.Host {
			if err := signer.Ready(ctx, p); err != nil {
				return res, display.Errorf("cannot sign CA %s: %w", g.Name, err)
			}
		}
		res.Changes = append(res.Changes, g.changes(a.Host)...)
	}
	for _, file := range a.written {
		done := engine.Change{Subject: file, Path: file, To: "written"}
		if i := slices.IndexFunc(gaps, func(g gap) bool { return g.own.File == file }); i >= 0 {
			done.After = gaps[i].own.evidence()
		}
		res.Done = append(res.Done, done)
	}
	return res, err
}

func (g gap) changes(host string) (list []engine.Change) {
	to, why := "as on "+g.From, display.Message("missing, damaged or different")
	if day, _, signs := strings.Cut(g.Until, "T"); signs {
		to, why = "valid until "+day, display.Message("the CA is signed again, until %s", day)
	} else if g.From == host {
		to = "restored"
	}
	add := func(file string, readable bool, before map[string]string) {
		from := "different"
		if !g.layout.Exists(file) {
			from = string(kube.Missing)
		} else if !readable {
			from = string(kube.Unreadable)
		}
		list = append(list, engine.Change{Subject: file, Path: file, From: from, To: to, Why: why, Before: before, Cost: engine.Cost{Takes: WriteTakes}})
	}
	if g.key {
		add(g.own.KeyFile, g.own.Key != nil, nil)
	}
	if g.public {
		add(g.own.File, g.own.Public != "", g.own.evidence())
	}
	for _, f := range g.outdated {
		add(f.Path, true, nil)
	}
	return list
}

// evidence describes the certificate for the log, if there is one.
func (p Pair) evidence() map[string]string {
	if c := pki.FirstCert(p.Public); c != nil {
		return kube.Found{Chain: []*x509.Certificate{c}}.Evidence()
	}
	return nil
}

// Apply implements engine.Applier.
func (a *installCAs) Apply(ctx context.Context, h engine.Host) error {
	for _, w := range a.CAs {
		gaps, err := a.gaps(ctx, h, w) // anew for each, as one bundle may have several
		if len(gaps) > 0 {
			err = a.fill(ctx, h, gaps[0])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fill writes what is lacking. The key comes first: after an interruption, the right certificate
// without a key would look intended.
func (a *installCAs) fill(ctx context.Context, h engine.Host, g gap) error {
	public, err := a.publicFile(ctx, h, g)
	if err != nil {
		return err
	}
	if g.key {
		key, err := Fetch(ctx, h, g.From, g.KeyFile, func(data []byte) bool { return pki.KeyID(host.PublicKey(data)) == g.KeyID })
		if err == nil {
			err = a.write(ctx, h, g, g.own.KeyFile, key)
		}
		if err != nil {
			return err
		}
	}
	if g.public {
		if err := a.write(ctx, h, g, g.own.File, public); err != nil {
			return err
		}
	}
	for _, f := range g.outdated {
		if err := Rewrite(ctx, h, &a.replaced, a.workspace, f, renews(g.ChosenCA, pki.FirstCert(string(public)))); err != nil {
			return err
		}
		a.written = append(a.written, f.Path)
	}
	return nil
}

// publicFile returns the new content of the certificate's file, or of sa.pub.
func (a *installCAs) publicFile(ctx context.Context, h engine.Host, g gap) (data []byte, err error) {
	old, _ := g.layout.File(g.own.File)
	switch {
	case !g.public:
		return old.Data, nil
	case g.From != a.Host:
		data, err = Fetch(ctx, h, g.From, g.File, func(data []byte) bool { return g.Is(pki.SharedPart(g.Name, data)) })
	case g.Until != "":
		data, err = sign(ctx, h, g.own, g.ChosenCA)
	default:
		data = []byte(g.Public)
	}
	if err != nil || g.Name == pki.SA {
		return data, err
	}
	ca := pki.FirstCert(string(data))
	if pki.SameCA(pki.FirstCert(g.own.Public), ca) {
		data = old.Data // the host goes on trusting the rest of its bundle
	}
	data, _ = pki.ReplaceCert(data, ca) // and whatever else the source has in that file stays there
	return data, nil
}

// Fetch reads a file of another host, which must be right.
func Fetch(ctx context.Context, h engine.Host, from, file string, right func([]byte) bool) ([]byte, error) {
	peers, ok := h.(engine.Peers)
	if !ok {
		return nil, errors.New("other hosts can only be read during a run")
	}
	data, err := peers.ReadSecretOf(ctx, from, file)
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", file, from, err)
	}
	if !right(data) {
		return nil, display.Errorf("%s on %s is not as this run has planned; start a new one that includes that host", file, from)
	}
	return data, nil
}

// write replaces a file, or creates it and its directory as kubeadm would.
func (a *installCAs) write(ctx context.Context, h engine.Host, g gap, file string, data []byte) error {
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "--", h.Path(path.Dir(file))}}); err != nil {
		return err
	}
	var opt engine.FileOptions
	switch old, exists := g.layout.File(file); {
	case file == g.own.KeyFile && old.Mode&0o007 != 0: // a key must not inherit that everybody can read it
		opt.Mode = 0o600
	case file == g.own.File && !exists && g.Name != pki.SA:
		opt.Mode = 0o644
	}
	a.written = append(a.written, file)
	return a.replaced.Write(ctx, h, file, data, opt)
}

// Revert implements engine.Reverter.
func (a *installCAs) Revert(ctx context.Context, h engine.Host) error {
	return a.replaced.Revert(ctx, h)
}

// Restore implements engine.Restorer.
func (a *installCAs) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return issue.RestoreStep(ctx, h, earlier)
}
