package workloads

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// publishCA puts this master's CA into the ConfigMap from which joining nodes take it.
type publishCA struct {
	Within schema.Duration `yaml:"within" default:"2m" doc:"how long to wait until kube-controller-manager hands the CA to pods"`
}

// PublishCASpec describes the action publish-ca.
func PublishCASpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &publishCA{} },
		Verb:    "change",
		Object:  "object",
		Summary: "put the extended CA into cluster-info, for nodes that join later",
		Doc: `Waits until new pods get this master's ca.crt (ConfigMap kube-root-ca.crt, where it
exists). Then it replaces other certificates of the same CA in kube-public/cluster-info,
and notes the time there for roll-pods. Tokens and the discovery hash stay valid. A
rollback leaves it so, because both certificates verify the same servers.`,
		Example: `- id: cluster_info
  action: publish-ca
  once: true`,
	}
}

var _ engine.Applier = (*publishCA)(nil)

// publishedAt is the annotation of cluster-info that says since when new pods get the extended CA. The
// template of a workload that was rolled has the same.
const publishedAt = "certbook/ca-published"

// kubectl returns a command for the administrator.
func kubectl(p engine.Probe, args ...string) engine.Command {
	return node.KubectlCommand(p, kube.ConfigDir+"/admin.conf", args...)
}

// noCluster reports whether the host is only a directory; see node.QueryCluster.
func noCluster(p engine.Probe) bool { return p.Path("/") != "/" }

// configMap is the part of a ConfigMap that is read and patched.
type configMap struct {
	Metadata struct {
		Version     string            `json:"resourceVersion"`
		Annotations map[string]string `json:"annotations,omitempty"`
	} `json:"metadata"`
	Data map[string]string `json:"data"`
}

// getConfigMap returns a ConfigMap, which is empty if it does not exist.
func getConfigMap(ctx context.Context, p engine.Probe, namespace, name string) (m configMap, err error) {
	out, err := p.Query(ctx, kubectl(p, "get", "configmap", name, "--namespace", namespace, "--ignore-not-found", "-o", "json"))
	if err == nil && len(bytes.TrimSpace(out.Stdout)) > 0 {
		err = json.Unmarshal(out.Stdout, &m)
	}
	return m, err
}

// look returns the host's CA and cluster-info.
func (a *publishCA) look(ctx context.Context, p engine.Probe) (own kube.Found, info configMap, err error) {
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return own, info, err
	}
	if own = kube.Find(kube.Inventory(layout, nil), pki.ClusterCA); own.Leaf() == nil {
		return own, info, errors.New("the cluster's CA: " + own.Reason)
	}
	info, err = getConfigMap(ctx, p, "kube-public", "cluster-info")
	return own, info, err
}

// withCA returns a kubeconfig with ca in the place of its other certificates, and whether it has any.
func withCA(config string, own *x509.Certificate) (fresh string, has bool) {
	for _, old := range ca.EmbeddedCAs([]byte(config)) {
		bundle, ok := pki.ReplaceCert(old, own)
		has = has || ok && strings.Contains(config, ca.InBase64(old))
		if (pki.ChosenCA{Public: pki.EncodeCert(own)}).Outdates(old) {
			config = strings.ReplaceAll(config, ca.InBase64(old), ca.InBase64(bundle))
		}
	}
	return config, has
}

// Check implements engine.Action.
func (a *publishCA) Check(ctx context.Context, p engine.Probe) (res engine.Result, err error) {
	if noCluster(p) {
		return res, nil
	}
	own, info, err := a.look(ctx, p)
	if err != nil {
		return res, err
	}
	if fresh, has := withCA(info.Data["kubeconfig"], own.Leaf()); !has {
		res.Findings = []engine.Finding{{
			What: display.Message("the ConfigMap cluster-info is missing or has another CA, so it is unknown which pods have the old certificate"),
			Cure: display.Message("restart all pods that use the API; 'kubeadm init phase bootstrap-token' writes the ConfigMap"),
		}}
	} else if own.Pending || fresh != info.Data["kubeconfig"] {
		res.Changes = []engine.Change{{Subject: "ConfigMap kube-public/cluster-info", From: "has the old certificate of the CA", To: "as in ca.crt", Cost: node.KeepsAPI(time.Second)}}
	}
	return res, nil
}

// Apply implements engine.Applier.
func (a *publishCA) Apply(ctx context.Context, h engine.Host) error {
	own, info, err := a.look(ctx, h)
	if err != nil {
		return err
	}
	if err := a.awaitPods(ctx, h, own.Leaf()); err != nil {
		return err
	}
	now, err := h.Now(ctx)
	if err != nil {
		return err
	}
	fresh, _ := withCA(info.Data["kubeconfig"], own.Leaf())
	info.Data, info.Metadata.Annotations = map[string]string{"kubeconfig": fresh}, map[string]string{publishedAt: now.UTC().Format(time.RFC3339)}
	return patchConfigMap(ctx, h, "kube-public", "cluster-info", info)
}

// patchConfigMap sets the data and annotations of a ConfigMap, unless it has changed since it was read.
func patchConfigMap(ctx context.Context, h engine.Host, namespace, name string, m configMap) error {
	patch, _ := json.Marshal(m) // texts only
	change := kubectl(h, "patch", "configmap", name, "--namespace", namespace, "--type", "merge", "--patch", string(patch))
	change.Purpose = "change " + name
	_, err := h.Exec(ctx, change)
	return err
}

// awaitPods waits until new pods get the certificate.
func (a *publishCA) awaitPods(ctx context.Context, p engine.Probe, own *x509.Certificate) error {
	ctx, cancel := context.WithTimeout(ctx, a.Within.Std())
	defer cancel()
	err := node.Poll(ctx, time.Second, func(ctx context.Context) (bool, string, error) {
		root, err := getConfigMap(ctx, p, "kube-system", "kube-root-ca.crt")
		return err == nil && !(pki.ChosenCA{Public: pki.EncodeCert(own)}).Outdates([]byte(root.Data["ca.crt"])), "new pods still get the old certificate of the CA", err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return display.Errorf("%w; run again with all masters, and have kube-controller-manager restarted on each", err)
	}
	return err
}
