package renew

import (
	"context"
	"errors"
	"time"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// basis is what a renewal knows about its host.
type basis struct {
	layout  kube.Layout
	version kube.Version
	now     time.Time
}

// Apply implements engine.Applier. It tries the chosen configuration of kubeadm, and a generated one if the
// cluster's is of no use.
func (a *RenewCerts) Apply(ctx context.Context, h engine.Host) (err error) {
	a.files.Dir = a.workspace.Replaced()
	b := basis{version: a.version}
	if b.layout, b.now, err = node.SurveyNow(ctx, h); err != nil {
		return err
	}
	err = a.replace(ctx, h, b, a.config)
	if warning := a.needsOwnConfig(ctx, h, b, err); warning != "" {
		a.warnings = append(a.warnings, warning)
		a.fellBack = true
		var config []byte
		if config, err = diskConfig(b.layout, b.version, a.Before); err == nil {
			err = a.replace(ctx, h, b, config)
		}
	}
	if wrong, ok := errors.AsType[*issue.WrongError](err); ok && a.needsKubeadm() {
		return display.Errorf("kubeadm generated wrong certificates; nothing was installed: %s", wrong.Problems)
	}
	a.applied = err == nil
	return err
}

// needsOwnConfig says why a generated configuration may help against an error, or returns "".
func (a *RenewCerts) needsOwnConfig(ctx context.Context, p engine.Probe, b basis, err error) string {
	if unread, ok := errors.AsType[*issue.NoConfigError](err); ok {
		return configurationWarning(ctx, p, b, unread.Output)
	}
	if wrong, ok := errors.AsType[*issue.WrongError](err); ok && wrong.KeyType && a.config == nil {
		return "the cluster's configuration has another type of key than the certificates; " + fromDisk
	}
	return ""
}

// replace replaces all targets, each with its issuer. config is for kubeadm.
func (a *RenewCerts) replace(ctx context.Context, h engine.Host, b basis, config []byte) error {
	found := kube.Inventory(b.layout, nil)
	kubeadm := &issue.Kubeadm{Layout: b.layout, Version: b.version, Config: config}
	job := issue.Job{Workspace: a.workspace, Files: &a.files}
	for _, t := range a.targets {
		ca := kube.Find(found, t.CA)
		if ca.Leaf() == nil {
			return errors.New(unreadableCA(ca))
		}
		request := t.request(b.layout, ca.Chain)
		request.Issuer = kubeadm
		if t.signed {
			request.Issuer = a.signerFor(t, h, ca, b.now)
		}
		job.Requests = append(job.Requests, request)
	}
	result, err := issue.Replace(ctx, h, job)
	a.findings = result.Findings
	return err
}
