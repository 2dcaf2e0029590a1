//go:build e2e

package e2e_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// kubeVIP is a static pod that reads admin.conf, as kube-vip does. The lab has no image of it.
const kubeVIP = `
apiVersion: v1
kind: Pod
metadata: {name: kube-vip, namespace: kube-system}
spec:
  hostNetwork: true
  containers:
  - name: kube-vip
    image: IMAGE
    volumeMounts: [{name: kubeconfig, mountPath: /etc/kubernetes/admin.conf}]
  volumes: [{name: kubeconfig, hostPath: {path: /etc/kubernetes/admin.conf, type: FileOrCreate}}]
`

// TestCustomizations renews with examples of overlays that concern the cluster: etcd is saved,
// each master is drained, kube-vip is restarted, and a Secret gets the renewed certificate. First
// a pod prevents the drain.
func TestCustomizations(t *testing.T) {
	reset(t)
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := lab.Kubectl(t.Context(), args...)
		require.NoError(t, err)
		return out
	}
	schedulable := func() {
		t.Helper()
		require.Empty(t, strings.TrimSpace(kubectl("get", "nodes", "-o", "jsonpath={.items[?(@.spec.unschedulable)].metadata.name}")))
	}
	const file = pki + "etcd/healthcheck-client.key"
	key := func() string { return shell(t, lab.Nodes[0], "cat "+file) }
	require.NoError(t, lab.Expire(t.Context(), 24*time.Hour, lab.Nodes...))
	kubectl("create", "namespace", "monitoring")
	apply(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: alone}\nspec: {nodeName: "+lab.Nodes[0].Name+", containers: [{name: a, image: none.invalid/a}]}\n")
	var args []string
	for _, name := range []string{"drain", "etcd-secret", "etcd-snapshot", "kube-vip"} {
		args = append(args, "-f", "../../playbooks/examples/"+name+"/overlay.yaml")
	}
	image := strings.TrimSpace(shell(t, lab.Nodes[0], "ctr -n k8s.io images ls -q | grep /pause"))
	_, err := lab.Pipe(t.Context(), lab.Nodes[0], strings.NewReader(strings.ReplaceAll(kubeVIP, "IMAGE", image)), "sh", "-c", "cat >/etc/kubernetes/manifests/kube-vip.yaml")
	require.NoError(t, err)
	vip := func(old string) (id string) { // the container, if it is not the old one
		t.Helper()
		eventually(t, func() (err error) {
			id, err = lab.Kubectl(t.Context(), "get", "pod", "-n", "kube-system", "kube-vip-"+lab.Nodes[0].Name, "-o", "jsonpath={.status.containerStatuses[*].containerID}")
			if err == nil && (id == "" || id == old) {
				err = fmt.Errorf("the container is %q", id)
			}
			return err
		})
		return id
	}
	oldVIP := vip("")

	old := key()
	r := play(t, args...)
	require.Equal(t, 1, r.code, r.stderr)
	require.Contains(t, r.stderr, "default/alone")
	require.Equal(t, old, key(), "nothing is renewed if a master cannot be drained")
	schedulable()

	kubectl("delete", "pod", "alone", "--grace-period=0", "--force")
	succeeds(t, args...)
	require.NotEqual(t, old, key())
	vip(oldVIP)
	shell(t, lab.Nodes[0], "test -s /var/lib/etcd/before-renewal.db")
	for _, n := range lab.Nodes { // the first request through each API server works
		shell(t, n, "kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://"+n.Address+":6443 -n kube-system logs --tail 1 etcd-"+n.Name)
	}
	schedulable()
	secret := kubectl("get", "secret", "-n", "monitoring", "etcd-client", "-o", `jsonpath={.data.tls\.key}`)
	require.Equal(t, base64.StdEncoding.EncodeToString([]byte(key())), strings.TrimSpace(secret))
	eventually(t, func() error { return lab.Healthy(t.Context()) })
	requireWorks(t)

	r = succeeds(t, args...)
	requireUnchanged(t, r)
}

// TestRequestThroughAMaster reads a value that only the first master can reach: etcd serves its
// metrics on that machine's loopback address.
func TestRequestThroughAMaster(t *testing.T) {
	reset(t)
	book := filepath.Join(t.TempDir(), "book.yaml")
	const text = `version: 1
name: health
plays:
- name: health
  hosts: m2
  steps:
  - {id: port, action: wait-for, on: m1, with: {port: "127.0.0.1:2381", within: 1m}}
  - {id: etcd, action: http-request, on: m1, with: {url: "http://127.0.0.1:2381/health", method: GET}}
  - {id: healthy, action: assert, with: {that: '${fromJSON(steps.etcd.body).health == "true"}'}}
`
	require.NoError(t, os.WriteFile(book, []byte(text), 0o600))
	succeeds(t, book)

	// The controller has no etcd.
	require.NoError(t, os.WriteFile(book, []byte(strings.Replace(text, "http-request, on: m1", "http-request, on: controller", 1)), 0o600))
	r := play(t, book)
	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "GET 127.0.0.1:2381: ")
}
