//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

// publishing has the steps of a rotation that write and read its record in the cluster. It takes the name of
// a pair and a stage.
const publishing = `version: 1
name: publish
plays:
- name: publish
  hosts: masters
  steps:
  - {id: own_cas, action: read-cas}
  - {id: course, action: plan-rotation, with: {found: "${steps.own_cas.cas}", names: [%s], stage: %s}}
  - {id: published, action: publish-rotation, with: {rotations: "${steps.course.rotations}", stage: %[2]s}}
  - {id: pods, action: roll-pods, with: {rotated: [%[1]s]}}
`

// realAPI is a master whose kube-apiserver and kubectl are real. The sandbox has no ConfigMaps and no pods.
type realAPI struct {
	*upgrade
	tree kubeadm.Tree
	api  kubeadm.API
}

func newRealAPI(u *upgrade) realAPI {
	const kubernetes = "1.34.3"
	c := realAPI{upgrade: u, tree: kubeadm.Layout(u, kubeadm.Options{Version: kubernetes, ECDSA: true, Endpoint: "-"})}
	c.api = c.tree.StartAPI(u, kubernetes)
	require.NoError(u, os.MkdirAll(c.tree.Path("/usr/local/bin"), 0o755))
	require.NoError(u, os.Symlink(c.tree.Binary, c.tree.Path("/usr/local/bin/kubeadm")))
	require.NoError(u, os.Symlink(c.api.Kubectl, c.tree.Path("/usr/local/bin/kubectl")))
	c.kubectl("create", "serviceaccount", "default")

	program, err := filepath.Abs("testdata/as_master.go")
	require.NoError(u, err)
	for _, v := range []version{u.old, u.now} {
		_, err := tool(v.source, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", u.path("as-master-"+v.name), program)
		require.NoError(u, err)
	}
	return c
}

func (c realAPI) kubectl(args ...string) string {
	c.Helper()
	kubectl := []string{"env", "HOME=" + c.dir, "NO_PROXY=*", c.api.Kubectl, "--kubeconfig", c.tree.CertFile("admin.conf")}
	out, err := tool(c.dir, append(kubectl, args...)...)
	require.NoError(c, err)
	return out
}

// startPod creates a pod that runs and mounts its service account. Times in the API are whole seconds, so the
// pod gets a second in which nothing else happens.
func (c realAPI) startPod(name string) {
	nextSecond := func() { time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) }
	nextSecond()
	c.kubectl("run", name, "--image=app")
	running := fmt.Sprintf(`{"status": {"containerStatuses": [{"name": %q, "state": {"running": {"startedAt": %q}}}]}}`,
		name, time.Now().UTC().Format(time.RFC3339))
	c.kubectl("patch", "pod", name, "--subresource=status", "--type=merge", "--patch", running)
	nextSecond()
}

// stage takes the files of the master one stage further. The API server reloads them by itself.
func (c realAPI) stage(v version, arguments string) {
	c.Helper()
	e := c.run(v, "run "+arguments+" --yes --set restart=none --set verify_served=false --root "+c.tree.Root)
	require.Contains(c, []int{0, 3}, e.code, "%s: %s\n%s\n%s", v.name, arguments, e.stdout, e.stderr)
}

// publish brings a stage to the cluster, and returns the findings about pods.
func (c realAPI) publish(v version, pair, stage string) string {
	c.Helper()
	c.write("publish.yaml", fmt.Sprintf(publishing, pair, stage))
	findings, err := tool(c.dir, c.path("as-master-"+v.name), c.tree.Root, "publish.yaml")
	require.NoError(c, err)
	return findings
}

func (c realAPI) configMap(name string) (data map[string]string) {
	c.Helper()
	text := c.kubectl("get", "configmap", name, "--namespace=kube-system", "-o", "jsonpath={.data}")
	require.NoError(c, json.Unmarshal([]byte(text), &data))
	return data
}

// requireRecordIsUnderstood has the release publish a stage between the starts of two pods. Only its record says
// which of them has the new key.
func (c realAPI) requireRecordIsUnderstood(pair, stage string) {
	c.Helper()
	c.startPod("before-" + pair)
	c.publish(c.old, pair, stage)
	record := c.configMap("certbook-rotation")
	c.startPod("after-" + pair)

	findings := c.publish(c.now, pair, stage)
	require.Contains(c, findings, "default/before-"+pair)
	require.NotContains(c, findings, "default/after-"+pair)
	require.Subset(c, c.configMap("certbook-rotation"), record)
}

// TestRotationRecordInTheCluster continues rotations with the ConfigMap that the release has written.
func TestRotationRecordInTheCluster(t *testing.T) {
	eachReleaseSince(t, "0.3.0", func(u *upgrade) {
		c := newRealAPI(u)
		c.stage(u.old, "rotate-sa-key --set stage=trust")
		c.stage(u.old, "rotate-sa-key --set stage=sign")
		c.requireRecordIsUnderstood("sa", "sign")
		c.stage(u.now, "rotate-sa-key --set stage=drop")
		require.NotContains(u, c.publish(u.now, "sa", "drop"), "default/after-sa")

		c.stage(u.old, "rotate-ca --set cas=[ca] --set stage=trust")
		c.requireRecordIsUnderstood("ca", "trust")
		c.stage(u.now, "rotate-ca --set cas=[ca] --set stage=sign")
		c.stage(u.now, "rotate-ca --set cas=[ca] --set stage=drop")
		c.publish(u.now, "ca", "drop")
		newCA := publicKeys(u, read(u, c.tree.CertFile("ca")))
		require.Len(u, newCA, 1)
		require.Equal(u, newCA, publicKeys(u, c.configMap("extension-apiserver-authentication")["client-ca-file"]))
	})
}
