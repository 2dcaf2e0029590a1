package certs

import (
	"context"
	"path"
	"slices"

	"certbook/actions/internal/hostio/cafiles"
	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// usualKeys returns the files with private keys on a master that kubeadm has made.
func usualKeys() []string {
	files := append(kube.UsualKeys(),
		kube.DefaultCertificatesDir+"/sa.key",
		kube.DefaultKubeletPKI+"/kubelet-client-current.pem",
		kube.ConfigDir+"/kubelet.conf",
	)
	for _, issued := range kube.AllIssued() {
		if issued.Kubeconfig() {
			files = append(files, path.Join(kube.ConfigDir, issued.Name))
		}
	}
	return files
}

// publicKeys returns the public key of each private key on the host, by the path of that. It always asks for the
// usual files, so that on most masters the request is the one that Expected has already made.
func publicKeys(ctx context.Context, p engine.Probe, layout kube.Layout, found []kube.Found) (map[string][]byte, error) {
	files := usualKeys()
	add := func(file string) {
		if layout.Exists(file) && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	for _, f := range found {
		add(f.KeyFile)
	}
	add(trust.AccountsKey(layout))
	if !slices.ContainsFunc(files, layout.Exists) {
		return nil, nil
	}
	return p.PublicKeys(ctx, files...)
}

// keyFindings reports private keys that could not be read and, if no renewal follows, those that rotations have left behind.
func (a *CheckExpiry) keyFindings(ctx context.Context, p engine.Probe, host *reading, found []kube.Found) ([]engine.Finding, error) {
	var findings []engine.Finding
	if host.publicKeysErr != nil {
		findings = append(findings, engine.Finding{
			Code: codes.PartiallyExamined,
			What: display.Message("the private keys were not checked: %v", host.publicKeysErr),
			Cure: display.Message("mend that, and check again"),
		})
	}
	if !a.Final {
		return findings, nil
	}
	stranded, err := cafiles.StrandedKeys(ctx, p, host.layout, found)
	if err != nil {
		return nil, err
	}
	forgotten, err := cafiles.ForgottenKeys(ctx, p, host.layout, found)
	if err != nil {
		return nil, err
	}
	return slices.Concat(findings, stranded, forgotten), nil
}
