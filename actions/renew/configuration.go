package renew

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// chooseConfig returns the configuration for kubeadm, or nil to let it read the cluster's.
// That is pointless if admin.conf does not work. It fails if a configuration could not be
// generated, whether or not one is needed now: the API may stop answering.
func (a *RenewCerts) chooseConfig(ctx context.Context, p engine.Probe, b basis) ([]byte, error) {
	if a.Config != "" {
		files, err := p.ReadFiles(ctx, a.Config)
		switch {
		case err != nil:
			return nil, err
		case len(files) == 0:
			return nil, fmt.Errorf("config: no file %s", a.Config)
		case files[0].Err != "":
			return nil, fmt.Errorf("config: %s: %s", a.Config, files[0].Err)
		}
		return files[0].Data, nil
	}
	config, err := diskConfig(b.layout, b.version, a.Before)
	why := a.adminProblem(b)
	if err != nil || why == "" {
		return nil, err
	}
	a.fellBack = true
	a.warnings = append(a.warnings, display.Message("admin.conf is %s, so the cluster's configuration cannot be read; %s", why, fromDisk))
	return config, nil
}

// adminProblem says why kubeadm cannot use the copy of admin.conf, or "".
func (a *RenewCerts) adminProblem(b basis) string {
	admin := kube.Find(kube.Inventory(b.layout, nil), "admin.conf")
	isOdd := func(t target) bool { return t.Name == admin.Name && t.expected().NeedsStandIn(b.layout) }
	switch s := admin.State(b.now, 0); {
	case s != kube.OK && s != kube.Due:
		return string(s)
	case !issue.KubeadmReads(b.layout, admin.Path), slices.ContainsFunc(a.targets, isOdd):
		return "not as kubeadm wrote it"
	}
	return ""
}

// fromDisk ends the warning that kubeadm cannot read the cluster's configuration.
const fromDisk = "kubeadm uses one generated from the certificates on disk"

// configurationWarning says why kubeadm could not read the cluster's configuration. kubeadm
// itself does not say why, but the API server may.
func configurationWarning(ctx context.Context, p engine.Probe, b basis, output kube.RenewOutput) string {
	reason := ""
	answers, err := node.QueryCluster(ctx, p, b.layout, kube.ConfigurationPath)
	if err == nil {
		reason, err = kube.StoredConfiguration(answers[0], b.version)
	}
	if err != nil && !errors.Is(err, node.ErrNoCluster) {
		reason = err.Error()
	}
	if failed, _ := output.Of(""); failed.Detail != "" {
		reason = strings.TrimPrefix(reason+"; "+failed.Detail, "; ")
	}
	if reason != "" {
		reason = " (" + reason + ")"
	}
	return display.Message("kubeadm %s could not read the cluster's configuration, ConfigMap kube-system/kubeadm-config%s; %s", b.version, reason, fromDisk)
}

func diskConfig(layout kube.Layout, version kube.Version, before schema.Duration) ([]byte, error) {
	return kube.ClusterConfig(layout, version, kube.Inventory(layout, nil), before.Std())
}
