package rotate

import (
	"bytes"
	"context"
	"path"
	"slices"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/issue"
	"certbook/actions/internal/pki"
	"certbook/actions/internal/signer"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/engine/host"
	"certbook/schema/display"
)

// rotateFiles takes the CAs of a host, and their copies, to a stage of a rotation.
type rotateFiles struct {
	Rotations []pki.Rotation `yaml:"rotations" required:"true" examples:"[[{name: ca, from: m1}]]" doc:"the output rotations of plan-rotation"`
	Stage     string         `yaml:"stage" required:"true" enum:"trust|sign|drop" doc:"trust: add the new CA; sign: put it first, with its key; drop: remove the old one"`
	Groups    []string       `yaml:"groups" default:"${host.groups}" doc:"the host's groups; only masters get private keys, and hosts of etcd that of etcd-ca"`

	written   []string
	replaced  issue.Files
	workspace engine.Workspace
}

// RotateFilesSpec describes the action rotate-files.
func RotateFilesSpec() engine.Spec {
	return engine.Spec{
		New: func(w engine.Workspace) engine.Action {
			return &rotateFiles{workspace: w, replaced: issue.Files{Dir: w.Replaced()}}
		},
		Outdates: true,
		Verb:     "write",
		Object:   "file",
		Summary:  "take the CAs of a host, and their copies, to a stage of a rotation",
		Doc: `Changes the CA's file or sa.pub, the kubeconfigs in /etc/kubernetes, and the bundles that
components name. Other CAs in them stay, and so does what a later stage has done. A host
that has a key gets the new one too, through the controller's memory only.

kube-controller-manager signs only with a file of one certificate. While ca.crt has two,
its manifest names ca-signer.crt. Replaced files are saved for a rollback.`,
		Example: Example + `
- id: files
  action: rotate-files
  with: {rotations: "${steps.course.rotations}", stage: trust}`,
	}
}

var _ engine.Reverter = (*rotateFiles)(nil)

// edit is a change of files. Without do, the new key is not known yet.
type edit struct {
	files []string
	do    func(context.Context, engine.Host) error
}

// holding is a pair of a host on its way to the target of a rotation.
type holding struct {
	pki.Rotation
	own    ca.Pair
	layout kube.Layout
	goal   pki.Member
	keys   bool     // the host has private keys
	kept   []string // see KeptKeys
}

// hold looks at a pair. ok is false if the host has none of that name. goal is unset while only the
// source knows it.
func (a *rotateFiles) hold(ctx context.Context, p engine.Probe, r pki.Rotation) (h holding, ok bool, err error) {
	layout, pairs, err := ca.Survey(ctx, p)
	if h.own, ok = pairs[r.Name]; err != nil || !ok {
		return h, false, err
	}
	if !r.Concerns(h.own.Bundle) {
		return h, false, display.Errorf("%s has no key of this rotation; remove this host from the inventory if it belongs to another cluster, or let it join again", h.own.File)
	}
	h.Rotation, h.layout = r, layout
	h.goal = r.TargetIn(h.own.Bundle)
	if slices.Contains(a.Groups, "masters") || r.Name == pki.EtcdCA && slices.Contains(a.Groups, "etcd") {
		h.kept, err = ca.KeptKeys(ctx, p, r.Name)
		// A host whose key file was taken away during the rotation may keep the only copy of the new key.
		h.keys = h.own.NeedsKey || slices.Contains(h.kept, h.goal.ID) || slices.Contains(h.kept, pki.FirstMember(r.Other).ID)
	}
	return h, true, err
}

// edits returns what is left to do for a pair, in an order that may be interrupted anywhere: keys are
// kept before anybody relies on them, and kube-controller-manager never starts with two certificates.
func (a *rotateFiles) edits(h holding) (list []edit) {
	bundle := pki.Staged(h.own.Bundle, h.goal, a.Stage)
	both := h.goal.ID == "" && a.Stage != pki.StageDrop || bundle.Stage() != ""
	if both && h.keys {
		for _, m := range []pki.Member{pki.FirstMember(h.Other), h.goal} {
			if !slices.Contains(h.kept, m.ID) {
				list = append(list, edit{[]string{pki.KeysDir}, func(ctx context.Context, to engine.Host) error { return h.keep(ctx, to, m) }})
			}
		}
	}
	split := a.signerOf(h)
	if both {
		list = append(list, split.separate(bundle[0])...)
	}
	signs := h.keys && a.Stage != pki.StageTrust && (h.goal.ID == "" || pki.KeyID(h.own.Key) != h.goal.ID)
	if files := []string{h.own.File}; signs || h.goal.ID == "" || bundle.String() != h.own.Bundle.String() {
		if signs {
			files = append(files, h.own.KeyFile)
		}
		list = append(list, edit{files, func(ctx context.Context, to engine.Host) error { return a.install(ctx, to, h, bundle, signs) }})
	}
	restage := func(text []byte) ([]byte, bool) {
		b := pki.ParseBundle(text)
		if len(b) == 0 || b[0].Cert == nil || !h.Concerns(b) {
			return nil, false
		}
		if !b[0].Cert.IsCA { // a chain; kubeadm 1.20 would not renew it
			return []byte(b[0].Text), a.Stage == pki.StageDrop && len(b) == 2 && h.isBridge(b[1])
		}
		fresh := pki.Staged(b, h.goal, a.Stage).String()
		return []byte(fresh), h.goal.ID == "" || fresh != b.String()
	}
	for _, f := range ca.CopiesOf(h.layout, restage, h.own.File, split.file()) {
		list = append(list, edit{[]string{f.Path}, func(ctx context.Context, to engine.Host) error {
			return ca.Rewrite(ctx, to, &a.replaced, a.workspace, f, restage)
		}})
	}
	if !both {
		list = append(list, split.reunite()...)
	}
	return list
}

// isBridge reports whether a certificate is the target's as signed by the other CA; see reissueCerts.
func (h holding) isBridge(m pki.Member) bool {
	return m.ID == h.goal.ID && m.Cert != nil && !bytes.Equal(m.Cert.RawIssuer, m.Cert.RawSubject)
}

// keep copies a private key of the source into KeysDir.
func (h holding) keep(ctx context.Context, to engine.Host, m pki.Member) error {
	from, err := peer(to, h.From)
	if err != nil {
		return err
	}
	file, err := sourceKeyFile(ctx, from, h.Rotation, m)
	if err != nil {
		return err
	}
	key, err := ca.Fetch(ctx, to, h.From, file, func(data []byte) bool { return pki.KeyID(host.PublicKey(data)) == m.ID })
	if err != nil {
		return err
	}
	if _, err := to.Exec(ctx, engine.Command{Argv: []string{"mkdir", "-p", "-m", "0700", "--", to.Path(pki.KeysDir)}}); err != nil {
		return err
	}
	return to.WriteFile(ctx, pki.KeptKey(h.Name, m.ID), key, engine.FileOptions{Mode: 0o600})
}

// install replaces the public file, and if the target is to sign, the private key with it.
func (a *rotateFiles) install(ctx context.Context, to engine.Host, h holding, bundle pki.Bundle, signs bool) error {
	if signs && !slices.Contains(h.kept, h.goal.ID) {
		if err := h.keep(ctx, to, h.goal); err != nil {
			return err
		}
	}
	return signer.InScratch(ctx, to, a.workspace, func(dir string) error {
		files := []engine.Copy{{Src: path.Join(dir, "public"), Dst: h.own.File}}
		if signs {
			files = append(files, engine.Copy{Src: pki.KeptKey(h.Name, h.goal.ID), Dst: h.own.KeyFile})
		}
		if err := to.WriteFile(ctx, files[0].Src, []byte(bundle.String()), engine.FileOptions{}); err != nil {
			return err
		}
		return a.replaced.InstallAll(ctx, to, files)
	})
}

// Check implements engine.Action.
func (a *rotateFiles) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	to := map[string]string{pki.StageTrust: "with both keys", pki.StageSign: "with the key that is to sign first", pki.StageDrop: "with one key"}[a.Stage]
	for _, r := range a.Rotations {
		h, ok, err := a.hold(ctx, p, r)
		if err != nil {
			return res, err
		}
		if !ok {
			continue
		}
		for _, e := range a.edits(h) {
			for _, file := range e.files {
				if !slices.ContainsFunc(res.Changes, func(c engine.Change) bool { return c.Path == file }) {
					res.Changes = append(res.Changes, engine.Change{Subject: file, Path: file, From: "at an earlier stage", To: to, Why: a.why(), Cost: engine.Cost{Takes: ca.WriteTakes}})
				}
			}
		}
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(a.written))) {
		res.Done = append(res.Done, engine.Change{Subject: file, Path: file, To: to})
	}
	return res, nil
}

func (a *rotateFiles) why() string {
	switch a.Stage {
	case pki.StageTrust:
		return display.Message("stage 1: trust both keys")
	case pki.StageSign:
		return display.Message("stage 2: sign with the key that remains")
	}
	return display.Message("stage 3: drop the other key")
}

// Apply implements engine.Applier.
func (a *rotateFiles) Apply(ctx context.Context, to engine.Host) error {
	for _, r := range a.Rotations {
		h, ok, err := a.hold(ctx, to, r) // anew for each, as one bundle may have several
		if ok && err == nil && h.goal.ID == "" {
			h.goal, err = fetchTarget(ctx, to, r)
		}
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		for _, e := range a.edits(h) {
			if err := e.do(ctx, to); err != nil {
				return err
			}
			a.written = append(a.written, e.files...)
		}
	}
	return nil
}

// fetchTarget returns the new key that the source has made in this run.
func fetchTarget(ctx context.Context, h engine.Host, r pki.Rotation) (pki.Member, error) {
	from, err := peer(h, r.From)
	if err != nil {
		return pki.Member{}, err
	}
	m, ok, err := drafted(ctx, from, r)
	if err == nil && !ok {
		err = display.Errorf("%s on %s is not as this run has planned; start a new one that includes that host", draft(r.Name), r.From)
	}
	return m, err
}

// Revert implements engine.Reverter.
func (a *rotateFiles) Revert(ctx context.Context, h engine.Host) error {
	return a.replaced.Revert(ctx, h)
}

// Restore implements engine.Restorer.
func (a *rotateFiles) Restore(ctx context.Context, h engine.Host, earlier engine.Attempt) error {
	return issue.RestoreStep(ctx, h, earlier)
}
