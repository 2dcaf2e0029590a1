//go:build compat

package compat

import (
	"os"
	"strings"
	"testing"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// withKubectl starts an API server, and gives m1 a kubectl for it.
func (u *upgrade) withKubectl() realAPI {
	c := realAPI{upgrade: u, tree: kubeadm.Layout(u, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})}
	c.api = c.tree.StartAPI(u, kubeadm.Usual)
	u.write("m1/etc/kubernetes/admin.conf", read(u, c.tree.CertFile("admin.conf")))
	require.NoError(u, os.MkdirAll(u.path("m1/usr/local/bin"), 0o755))
	require.NoError(u, os.Symlink(c.api.Kubectl, u.path("m1/usr/local/bin/kubectl")))
	return c
}

// TestRollbackOfObjects rolls back what the release has done with kube-object. Up to 0.13.0, it has only saved the old
// objects, and it may have removed a key that 'kubectl apply' had set.
func TestRollbackOfObjects(t *testing.T) {
	eachReleaseSince(t, "0.9.0", func(u *upgrade) {
		c := u.withKubectl()
		u.write("m1/pki/key", "new")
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

// TestStoredChangesOfObjects needs both copies of an object: only the new one shows which fields the step has changed.
func TestStoredChangesOfObjects(t *testing.T) {
	eachReleaseSince(t, "0.14.0", func(u *upgrade) {
		c := u.withKubectl()
		u.write("definition.yaml", `---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: releases.example.org},
spec: {group: example.org, scope: Namespaced, names: {kind: Release, plural: releases}, versions: [{name: v1, served: true,
storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
		c.kubectl("create", "-f", "definition.yaml")
		c.kubectl("wait", "--for=condition=established", "--timeout=1m", "crd/releases.example.org")
		const identity = "apiVersion: example.org/v1, kind: Release, metadata: {name: web}"
		u.write("release.yaml", "---\n{"+identity+", spec: {tag: one, same: old, limits: null, list: [{a: null}]}}")
		c.kubectl("create", "-f", "release.yaml")
		run := u.releaseRuns(`
  - {id: web, action: kube-object, with: {manifest: {` + identity + `, spec: {tag: two, same: old, list: [{b: 1}]}}}}
`)
		glob(u, u.dir, "m1/var/lib/certbook/replaced", run, "web/changes/1/after.json")
		spec := func() string { return c.kubectl("get", "release", "web", "-o", "jsonpath={.spec}") }

		c.kubectl("patch", "release", "web", "--type=merge", "--patch", `{"spec": {"tag": "theirs", "same": "theirs"}}`)
		refusal := u.want(1, u.now, "rollback --yes "+run)
		require.Contains(u, strings.Join(strings.Fields(refusal.stdout+refusal.stderr), " "), "somebody has changed spec.tag of Release web")

		c.kubectl("patch", "release", "web", "--type=merge", "--patch", `{"spec": {"tag": "two"}}`)
		u.want(0, u.now, "rollback --yes "+run)
		require.JSONEq(u, `{"tag": "one", "same": "theirs", "limits": null, "list": [{"a": null}]}`, spec())
	})
}
