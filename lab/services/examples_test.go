//go:build full

package services

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"certbook/actions/node/nodetest"
	"certbook/engine/host/hosttest"
	"certbook/lab/kubeadm"

	"github.com/stretchr/testify/require"
)

const rulesExample = "../../playbooks/examples/environments/rules.yaml"

// alwaysOpen is the variable window of those rules. An inventory has to set it, because their window holds every playbook.
const alwaysOpen = "window: [{days: [mon-sun]}]"

// hookedBook changes a file on each master, between the hook points of a host.
const hookedBook = `version: 1
name: mine
plays:
  - name: mine
    hosts: masters
    serial: 1
    steps:
      - {place: before_host, with: {node: "${host.name}", kubeadm: v` + kubeadm.Usual + `, down: false}}
      - {id: change, action: write-file, with: {dest: /changed, text: new}}
    finally:
      - place: always_after_host
`

// TestDrainSparesTheCronJob drains a node of a real API server, which has the pod of the CronJob and another one.
func TestDrainSparesTheCronJob(t *testing.T) {
	tree := kubeadm.Layout(t, kubeadm.Options{Version: kubeadm.Usual, ECDSA: true, Endpoint: "-"})
	api := tree.StartAPI(t, kubeadm.Usual)
	s := objectSite{site: newSite(t), api: api, admin: tree.CertFile("super-admin.conf")}
	s.apply("{apiVersion: v1, kind: Node, metadata: {name: m1}}")
	s.kubectl("-n kube-system create serviceaccount default")
	s.apply(strings.NewReplacer("NODE_NAME", "m1", "PAUSE_IMAGE", "pause").Replace(nodetest.Text(t, "../../docs/kubernetes/certbook-cronjob.yaml")))
	s.kubectl("-n kube-system create job night --from=cronjob/certbook")
	s.kubectl("-n kube-system create job other --image=pause")
	s.createPodOf("night")

	s.put("mine.yaml", hookedBook)
	s.inventory([]string{"m1", "lb1"}, "vars: {"+alwaysOpen+"}\n")
	// The first argument is the kubeconfig. No kubelet stops the pods, so they get no time for that.
	s.put("m1/usr/local/bin/kubectl", fmt.Sprintf(`#!/bin/sh
shift
[ "$1" != drain ] || set -- "$@" --grace-period=0
NO_PROXY='*' exec %s --kubeconfig %s --cache-dir= "$@"
`, api.Kubectl, s.admin))
	for _, name := range []string{"../../playbooks/examples/drain/overlay.yaml", rulesExample} {
		s.createPodOf("other")
		s.put("example.yaml", nodetest.Text(t, name))
		s.certbook(0, runBook+" -f example.yaml")
		require.Equal(t, "pod/night\n", s.kubectl("-n kube-system get pods -o name"), name)
		s.sh("rm m1/changed")
	}
}

// createPodOf creates the pod of a Job on m1, as its controller and the scheduler would.
func (s objectSite) createPodOf(name string) {
	s.t.Helper()
	var job struct {
		Metadata struct{ UID string }
		Spec     struct {
			Template struct{ Metadata, Spec map[string]any }
		}
	}
	require.NoError(s.t, s.api.Get("/apis/batch/v1/namespaces/kube-system/jobs/"+name, &job))
	pod := job.Spec.Template
	pod.Metadata["name"] = name
	pod.Metadata["ownerReferences"] = []map[string]any{{"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": job.Metadata.UID, "controller": true}}
	pod.Spec["nodeName"] = "m1"
	body, err := json.Marshal(map[string]any{"metadata": pod.Metadata, "spec": pod.Spec})
	require.NoError(s.t, err)
	require.NoError(s.t, s.api.Send("POST", "/api/v1/namespaces/kube-system/pods", string(body)))
}

// talkToHaproxy does what socat does in the example.
const talkToHaproxy = `import socket, sys
with socket.create_connection(("127.0.0.1", %d)) as haproxy:
    haproxy.sendall(sys.stdin.buffer.read())
    sys.stdout.write(haproxy.makefile().read())
`

// withBalancer returns a site with the rules of the example environments, and a real haproxy with a server for each master.
func withBalancer(t *testing.T, masters ...string) site {
	t.Helper()
	hosttest.Needs(t, "haproxy", "python3")
	s, port := newSite(t), freePort(t)
	config := fmt.Sprintf("global\n\tstats socket ipv4@127.0.0.1:%d level admin\nfrontend api\n\tbind unix@api.sock\n\tdefault_backend apis\nbackend apis\n", port)
	for _, master := range masters {
		config += fmt.Sprintf("\tserver %s 127.0.0.1:%d\n", master, port)
	}
	s.put("haproxy.cfg", config)
	s.start(port, "env", "PATH="+os.Getenv("PATH")+":/usr/sbin", "haproxy", "-db", "-f", "haproxy.cfg")
	s.put("talk.py", fmt.Sprintf(talkToHaproxy, port))
	s.put("rules.yaml", nodetest.Text(t, rulesExample))
	s.put("mine.yaml", hookedBook)
	s.inventory(append(masters, "lb1"), fmt.Sprintf(`overlays: [rules.yaml]
vars: {careful: false, haproxy: [python3, %q], %s}
`, filepath.Join(s.dir, "talk.py"), alwaysOpen))
	return s
}

func (s site) setServer(setting string) {
	s.t.Helper()
	require.Empty(s.t, strings.TrimSpace(s.sh("echo set server apis/%s | python3 talk.py", setting)))
}

func TestLastReadyServerStaysInHaproxy(t *testing.T) {
	s := withBalancer(t, "m1", "m2", "m3")
	s.setServer("m3 state maint")
	for _, m2 := range []struct{ out, back string }{{"state drain", "state ready"}, {"health down", "health up"}, {"weight 0", "weight 1"}} {
		s.setServer("m2 " + m2.out)
		require.Contains(t, s.certbook(1, runBook), "m1 is the last server of the backend apis that is up and ready")
		require.NoFileExists(t, s.dir+"/m1/changed")
		s.setServer("m2 " + m2.back)
	}
	s.certbook(0, runBook)
	require.FileExists(t, s.dir+"/m3/changed")
}

func TestHaproxyWithoutAServerToSpareHoldsNothingBack(t *testing.T) {
	t.Run("all servers are down", func(t *testing.T) {
		s := withBalancer(t, "m1", "m2")
		s.setServer("m1 health down")
		s.setServer("m2 health down")
		s.certbook(0, runBook+" --limit m1")
	})
	t.Run("there is only one master", func(t *testing.T) {
		s := withBalancer(t, "m1")
		require.NotContains(t, s.certbook(0, runBook), "leave")
	})
}
