//go:build compat

package compat

import (
	"os"
	"testing"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// TestRollbackOfObjects rolls back what the release has done with kube-object. It has only saved the old objects, and it
// may have removed a key that 'kubectl apply' had set.
func TestRollbackOfObjects(t *testing.T) {
	eachReleaseSince(t, "0.9.0", func(u *upgrade) {
		c := realAPI{upgrade: u, tree: kubeadm.Layout(u, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})}
		c.api = c.tree.StartAPI(u, kubeadm.Usual)
		u.write("m1/etc/kubernetes/admin.conf", read(u, c.tree.CertFile("admin.conf")))
		u.write("m1/pki/key", "new")
		require.NoError(u, os.MkdirAll(u.path("m1/usr/local/bin"), 0o755))
		require.NoError(u, os.Symlink(c.api.Kubectl, u.path("m1/usr/local/bin/kubectl")))

		u.write("secret.yaml", "apiVersion: v1\nkind: Secret\nmetadata: {name: client}\nstringData: {key: old, other: kept}\n")
		c.kubectl("apply", "-f", "secret.yaml")
		c.kubectl("create", "deployment", "web", "--image=app:1")
		c.kubectl("create", "configmap", "deleted", "--from-literal=key=old")
		run := u.releaseRuns(`
  - {id: secret, action: kube-object, with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: client}}, files: {key: /pki/key}}}
  - id: web
    action: kube-object
    with: {manifest: {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {template: {metadata: {annotations: {a: new}}}}}}
  - {id: create, action: kube-object, with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: created}, data: {key: new}}}}
  - {id: delete, action: kube-object, with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: deleted}}, verb: delete}}
`)
		c.kubectl("patch", "secret", "client", "--patch", `{"stringData": {"later": "kept"}}`)
		c.kubectl("set", "image", "deployment/web", "app=app:2")

		u.want(0, u.now, "rollback --yes "+run)
		get := func(object, template string) string { return c.kubectl("get", object, "-o", "go-template="+template) }
		require.Equal(u, "key=old,later=kept,other=kept,", get("secret/client", "{{range $k, $v := .data}}{{$k}}={{base64decode $v}},{{end}}"))
		require.Equal(u, "app:2", get("deployment/web", "{{with .spec.template}}{{range .metadata.annotations}}{{.}}{{end}}{{(index .spec.containers 0).image}}{{end}}"))
		require.Equal(u, "deleted=old", get("configmaps", "{{range .items}}{{.metadata.name}}={{.data.key}}{{end}}"))
	})
}
