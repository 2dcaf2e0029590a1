package ca

import (
	"context"
	"crypto/x509"
	"path"
	"slices"
	"strings"
	"time"

	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// installCAs gives a host the chosen CAs.
type installCAs struct {
	CAs    []pki.ChosenCA `yaml:"cas" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output cas of choose-cas, or a part of it"`
	Host   string         `yaml:"host" default:"${host.name}" doc:"the host's name in the inventory"`
	Master bool           `yaml:"master" default:"${'masters' in host.groups}" doc:"whether it is a master; no other host gets a private key"`

	written   []string
	newKeys   []string // the warnings about private keys that this step has brought to the host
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
and no key gets none, unless a component names that file, or the master has to replace
a damaged certificate of that CA. Plan and run warn if a master gets a key that it did
not have and that no component names. Any other host is refused if it seems to belong
to another cluster. Replaced files are saved for a rollback.

If ca.crt has several certificates, kube-controller-manager cannot sign with it. Its
manifest then gets ca-signer.crt, which has only the CA that signs.`,
		Example: example + `
- id: ca_files
  action: install-cas
  with: {cas: "${steps.chosen.cas}"}`,
	}
}

var _ engine.Reverter = (*installCAs)(nil)

// gap is what a host lacks of a chosen CA.
type gap struct {
	chosen pki.ChosenCA
	own    Pair
	layout kube.Layout

	lacksPublic    bool        // The certificate, or sa.pub, must be written.
	lacksKey       bool        // The private key must be written.
	outdatedCopies []kube.File // These files have another certificate of the same CA.
}

// gaps compares the host with the chosen CAs. It leaves out those that the host is not meant to have.
func (a *installCAs) gaps(ctx context.Context, p engine.Probe, list ...pki.ChosenCA) ([]gap, error) {
	if len(list) == 0 {
		return nil, nil
	}
	layout, pairs, err := Survey(ctx, p)
	if err != nil {
		return nil, err
	}
	var gaps []gap
	for _, chosen := range list {
		own, ok := pairs[chosen.Name]
		if !ok {
			continue
		}
		mustSign := false
		if a.Master && own.Key == nil && chosen.KeyFile != "" {
			found, err := examine(ctx, p, layout)
			if err != nil {
				return nil, err
			}
			mustSign = pki.LacksKeyForRepair(layout, found, chosen.Name)
		}
		if chosen.Bundle != "" { // A rotation is going on, and its next run mends everything else.
			lacksKey := mustSign && chosen.Is(own.Public)
			gaps = append(gaps, gap{chosen: chosen, own: own, layout: layout, lacksPublic: own.Public == "", lacksKey: lacksKey})
			continue
		}
		if !a.Master && !own.belongsTo(chosen) {
			return nil, display.Errorf("CA %s of %s is not in %s, and has signed nothing here; "+
				"remove this host from the inventory if it belongs to another cluster, or let it join again", chosen.Name, chosen.From, own.File)
		}
		has := pki.HostCA{Master: a.Master, Public: own.Public, KeyFile: own.KeyFile, KeyID: pki.KeyID(own.Key), NeedsKey: own.NeedsKey}
		has.MustSign = mustSign
		gaps = append(gaps, gap{
			chosen:         chosen,
			own:            own,
			layout:         layout,
			lacksPublic:    !chosen.Is(own.Public),
			lacksKey:       a.Master && chosen.ReplacesKey(has),
			outdatedCopies: CopiesOf(layout, renews(chosen, pki.FirstCert(chosen.Public)), own.File),
		})
	}
	return gaps, nil
}

// belongsTo reports whether the host shows any sign of the chosen CA: its certificate, its key, or a leaf.
func (p Pair) belongsTo(chosen pki.ChosenCA) bool {
	hasSameKey := pki.HasKey(p.Public, chosen.KeyID) || pki.KeyID(p.Key) == chosen.KeyID
	return hasSameKey || p.hasLeafOf(pki.FirstCert(chosen.Public))
}

// WriteTakes is about how long it takes to replace a file.
const WriteTakes = 100 * time.Millisecond

// Check implements engine.Action.
func (a *installCAs) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	gaps, err := a.gaps(ctx, p, a.CAs...)
	for _, g := range gaps {
		signsHere := g.chosen.Until != "" && g.chosen.From == a.Host
		if g.lacksPublic && signsHere {
			if err := signer.Ready(ctx, p); err != nil {
				return res, display.Errorf("cannot sign CA %s: %w", g.chosen.Name, err)
			}
		}
		res.Changes = append(res.Changes, g.changes(a.Host)...)
		if g.spreadsKey() {
			res.Warnings = append(res.Warnings, display.Message("this master has no private key of CA %s, and gets %s from %s; "+
				"if you keep that key off this master on purpose, leave %[1]s out of cas", g.chosen.Name, g.own.KeyFile, g.chosen.From))
		}
	}
	res.Warnings = append(res.Warnings, a.newKeys...)
	for _, file := range a.written {
		done := engine.Change{Subject: file, Path: file, To: "written"}
		if i := slices.IndexFunc(gaps, func(g gap) bool { return g.own.File == file }); i >= 0 {
			done.After = gaps[i].own.evidence()
			res.Findings = append(res.Findings, pluginFindings(gaps[i].layout, gaps[i].own)...)
		}
		res.Done = append(res.Done, done)
	}
	return res, err
}

// spreadsKey reports whether the host gets a private key that it may have been meant not to have: the file is not
// there, and no component names it.
func (g gap) spreadsKey() bool { return g.lacksKey && !g.own.NeedsKey }

// changes describes the gap of a host for a plan.
func (g gap) changes(host string) (list []engine.Change) {
	to := "as on " + g.chosen.From
	why := display.Message("missing, damaged or different")
	if g.chosen.Until != "" {
		date, _, _ := strings.Cut(g.chosen.Until, "T")
		to = "valid until " + date
		why = display.Message("the CA is signed again, until %s", date)
	} else if g.chosen.Bundle != "" && g.lacksPublic {
		to = "restored with both keys of the rotation"
	} else if g.chosen.From == host {
		to = "restored"
	}
	add := func(file string, readable bool, before map[string]string) {
		from := "different"
		if !g.layout.Exists(file) {
			from = string(kube.Missing)
		} else if !readable {
			from = string(kube.Unreadable)
		}
		cost := engine.Cost{Takes: WriteTakes}
		list = append(list, engine.Change{Subject: file, Path: file, From: from, To: to, Why: why, Before: before, Cost: cost})
	}
	if g.lacksKey {
		add(g.own.KeyFile, g.own.Key != nil, nil)
	}
	if g.lacksPublic {
		add(g.own.File, g.own.Public != "", g.own.evidence())
	}
	for _, f := range g.outdatedCopies {
		add(f.Path, true, nil)
	}
	if g.lacksSignerFile() {
		manager, _ := g.layout.Pods.Component(kube.ControllerManager)
		to = "signs with " + SignerFile(g.own.File)
		why = display.Message("kube-controller-manager cannot sign with a file of several certificates")
		add(SignerFile(g.own.File), true, nil)
		add(manager.Path, true, nil)
	}
	return list
}

// evidence describes the pair's certificate for the log. It returns nil if there is none.
func (p Pair) evidence() map[string]string {
	if c := pki.FirstCert(p.Public); c != nil {
		return kube.Found{Chain: []*x509.Certificate{c}}.Evidence()
	}
	return nil
}

// Apply implements engine.Applier.
func (a *installCAs) Apply(ctx context.Context, h engine.Host) error {
	for _, chosen := range a.CAs {
		gaps, err := a.gaps(ctx, h, chosen) // The host is read again for each CA, because one file may have several.
		if len(gaps) > 0 {
			err = a.fill(ctx, h, gaps[0])
		}
		if err == nil {
			err = a.separateSigner(ctx, h, chosen)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fill writes what the host lacks. The key comes first. If the run were interrupted after the certificate,
// the next one would take the missing key for one that is kept elsewhere on purpose.
func (a *installCAs) fill(ctx context.Context, h engine.Host, g gap) error {
	public, err := a.publicFile(ctx, h, g)
	if err != nil {
		return err
	}
	if g.lacksKey {
		key, err := FetchKey(ctx, h, g.chosen.From, g.chosen.KeyFile, g.chosen.KeyID)
		if err != nil {
			return err
		}
		if err := a.write(ctx, h, g, g.own.KeyFile, key); err != nil {
			return err
		}
		if g.spreadsKey() {
			a.newKeys = append(a.newKeys, display.Message("this master had no private key of CA %s, and got %s from %s; "+
				"if you keep that key off this master on purpose, remove the file after the repair", g.chosen.Name, g.own.KeyFile, g.chosen.From))
		}
	}
	if g.lacksPublic {
		if err := a.write(ctx, h, g, g.own.File, public); err != nil {
			return err
		}
	}
	for _, f := range g.outdatedCopies {
		if err := Rewrite(ctx, h, &a.replaced, a.workspace, f, renews(g.chosen, pki.FirstCert(string(public)))); err != nil {
			return err
		}
		a.written = append(a.written, f.Path)
	}
	return nil
}

// publicFile returns the new content of the certificate's file, or of sa.pub.
func (a *installCAs) publicFile(ctx context.Context, h engine.Host, g gap) (data []byte, err error) {
	old, _ := g.layout.File(g.own.File)
	switch chosen := g.chosen; {
	case !g.lacksPublic:
		return old.Data, nil
	case chosen.Bundle != "":
		bundle := pki.ParseBundle([]byte(chosen.Bundle))
		return []byte(bundle.SigningWith(pki.KeyID(g.own.Key)).String()), nil
	case chosen.From != a.Host:
		data, err = fetch(ctx, h, chosen.From, chosen.File, func(data []byte) bool { return chosen.Is(pki.SharedPart(chosen.Name, data)) })
	case chosen.Until != "":
		data, err = sign(ctx, h, g.own, chosen)
	default:
		data = []byte(chosen.Public)
	}
	if err != nil || g.chosen.Name == pki.SA {
		return data, err
	}
	// A host that has the same CA keeps the other certificates of its own file. Any other host gets those
	// of the source's file.
	cert := pki.FirstCert(string(data))
	switch i := g.own.Bundle.Index(g.chosen.KeyID); {
	case pki.SameCA(pki.FirstCert(g.own.Public), cert):
		data = old.Data
	case i > 0 && pki.SameCA(g.own.Bundle[i].Cert, cert): // The CA that signs must come first.
		data = []byte(slices.Concat(g.own.Bundle[i:i+1], g.own.Bundle[:i], g.own.Bundle[i+1:]).String())
	}
	data, _ = pki.ReplaceCert(data, cert)
	return data, nil
}

// write replaces a file, or creates it and its directory as kubeadm would.
func (a *installCAs) write(ctx context.Context, h engine.Host, g gap, file string, data []byte) error {
	if _, err := h.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "--", h.Path(path.Dir(file))}}); err != nil {
		return err
	}
	old, exists := g.layout.File(file)
	isOpenToAll := old.Mode&0o007 != 0
	isCertificate := file == g.own.File && g.chosen.Name != pki.SA
	var opt engine.FileOptions // Without a mode, a file keeps its own, and a new one gets 0600.
	switch {
	case file == g.own.KeyFile && isOpenToAll:
		opt.Mode = 0o600
	case isCertificate && !exists:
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
