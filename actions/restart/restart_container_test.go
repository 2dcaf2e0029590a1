package restart

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"certbook/actions/certs"
	"certbook/actions/kube"
	"certbook/actions/node/nodetest"
	"certbook/engine"
	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func restart(method string) *RestartContainer {
	return &RestartContainer{
		Components: []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"},
		All:        true,
		Method:     method, Grace: schema.Duration(30 * time.Second), Wait: schema.Duration(time.Minute),
		workspace: engine.Workspace{Run: "r"},
	}
}

func verifying() *certs.VerifyCerts {
	return &certs.VerifyCerts{Enabled: true, Processes: true, Fail: true, Components: kube.Components()}
}

// everything has one file that each component reads.
var everything = []string{"scheduler.conf", "controller-manager.conf", "pki/apiserver.crt", "pki/etcd/server.crt"}

func TestRestartContainer(t *testing.T) {
	all := []string{"stop kube-apiserver-m1", "stop etcd-m1", "stop kube-controller-manager-m1", "stop kube-scheduler-m1"}
	for name, c := range map[string]struct {
		renewed []string
		force   bool
		method  string
		want    []string
	}{
		"nothing is older":       {nil, false, "auto", nil},
		"all, in order":          {everything, false, "auto", all},
		"only what is older":     {[]string{"scheduler.conf"}, false, "container", all[3:]},
		"the API server's twins": {[]string{"pki/apiserver.crt"}, false, "auto", all[:1]},
		"force":                  {nil, true, "auto", all},
		"none":                   {everything, false, "none", nil},
		"by the manifest": {[]string{"scheduler.conf", "pki/etcd/server.crt"}, false, "manifest",
			[]string{"out etcd", "in etcd", "out kube-scheduler", "in kube-scheduler"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := nodetest.NewNode(t, "crictl")
				n.RenewFiles(c.renewed...)
				a := restart(c.method)
				a.Force = c.force
				if c.want == nil {
					nodetest.RequireClean(t, a, n)
					return
				}
				res := nodetest.RunStep(t, a, n)
				require.Equal(t, c.want, n.Actions)
				for _, d := range res.Done {
					require.NotEqual(t, d.Before["container"], d.After["container"], d.Subject)
					if d.Subject == "kube-apiserver" {
						require.Positive(t, d.Down)
					}
				}
				again := restart(c.method)
				nodetest.RequireClean(t, again, n)
				_, err := n.ReadFiles(t.Context(), a.workspace.Parked()+"/*")
				require.NoError(t, err)
			})
		})
	}
}

func TestReasonForRestartingWhatReloads(t *testing.T) {
	n := nodetest.NewNode(t, "crictl")
	n.RenewFiles("pki/etcd/server.crt", "scheduler.conf")
	res, err := restart("auto").Check(t.Context(), n)
	require.NoError(t, err)
	reasons := map[string]string{}
	for _, c := range res.Changes {
		reasons[c.Subject] = c.Why
	}
	require.Equal(t, map[string]string{
		kube.Etcd:      "this run does not rely on reloading",
		kube.Scheduler: "new certificates are read only at startup",
	}, reasons)
}

// TestRestartContainerDowntime has components that are not healthy at once: for those with
// clients, the result says how long they did not serve.
func TestRestartContainerDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		checked := map[string]bool{}
		for c, url := range nodetest.HealthURLs {
			n.Answer(url, func() (engine.Response, error) {
				if !checked[c] && slices.Contains(n.Actions, "stop "+c+"-m1") {
					checked[c] = true
					return engine.Response{Status: 500}, nil
				}
				return engine.Response{Status: 200}, nil
			})
		}
		n.RenewFiles(everything...)
		for _, d := range nodetest.RunStep(t, restart("auto"), n).Done {
			require.Equal(t, d.Subject == "kube-apiserver" || d.Subject == "etcd", d.Down > 0, d.Subject)
			require.Equal(t, d.Down > 0, !d.DownSince.IsZero(), d.Subject)
		}
	})
}

// TestRestartContainerRuntimes detects each runtime from the kubelet's configuration and
// uses its tool.
func TestRestartContainerRuntimes(t *testing.T) {
	for endpoint, want := range map[string]restartOutputs{
		"unix:///run/containerd/containerd.sock": {Runtime: "containerd", Tool: "crictl"},
		"unix:///var/run/crio/crio.sock":         {Runtime: "crio", Tool: "crictl"},
		"unix:///var/run/cri-dockerd.sock":       {Runtime: "docker", Tool: "docker"},
		"unix:///var/run/dockershim.sock":        {Runtime: "docker", Tool: "docker"},
	} {
		t.Run(endpoint, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := nodetest.NewNode(t, "crictl", "docker")
				n.Vanishes = true
				n.Put("/var/lib/kubelet/config.yaml", []byte("kind: KubeletConfiguration\nstaticPodPath: /etc/kubernetes/manifests\ncontainerRuntimeEndpoint: "+endpoint+"\n"))
				n.RenewFiles("scheduler.conf", "pki/apiserver.crt")
				res := nodetest.RunStep(t, restart("auto"), n)
				require.Equal(t, []string{"stop kube-apiserver-m1", "stop kube-scheduler-m1"}, n.Actions)
				out := res.Outputs.(restartOutputs)
				require.Equal(t, want.Runtime, out.Runtime)
				require.Equal(t, want.Tool, out.Tool)
				nodetest.RequireClean(t, restart("auto"), n)
			})
		})
	}
}

// TestRestartContainerLive does not restart components that reload changed certificates,
// unless they fail to.
func TestRestartContainerLive(t *testing.T) {
	for name, c := range map[string]struct {
		late time.Duration // until the API server reloads its certificate
		want []string
	}{
		"at once":        {0, []string{"stop kube-controller-manager-m1", "stop kube-scheduler-m1"}},
		"after a second": {time.Second, []string{"stop kube-controller-manager-m1", "stop kube-scheduler-m1"}},
		"never":          {time.Hour, []string{"stop kube-apiserver-m1", "stop kube-controller-manager-m1", "stop kube-scheduler-m1"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, ca := nodetest.Serving(t)
				f, _ := n.File("/etc/kubernetes/pki/apiserver.crt")
				old, began, stopped := nodetest.DER(t, f.Data), time.Now(), false
				n.Serve("172.30.0.11:6443", func() ([][]byte, error) {
					stopped = stopped || len(n.Actions) > 0 && n.Actions[0] == "stop kube-apiserver-m1"
					if f, _ := n.File("/etc/kubernetes/pki/apiserver.crt"); stopped || time.Since(began) >= c.late {
						return [][]byte{nodetest.DER(t, f.Data)}, nil
					}
					return [][]byte{old}, nil
				})
				now, err := n.Now(t.Context())
				require.NoError(t, err)
				n.RenewFiles("controller-manager.conf", "scheduler.conf")
				for _, f := range []string{"apiserver", "etcd/server", "etcd/peer"} {
					n.Put("/etc/kubernetes/pki/"+f+".crt", nodetest.Issue(t, &ca, "m1", now, now.Add(nodetest.Day)).CertPEM())
				}
				a := restart("auto")
				a.All = false
				nodetest.RunStep(t, a, n)
				require.Equal(t, c.want, n.Actions)
				again := restart("auto")
				again.All = false
				nodetest.RequireClean(t, again, n)
			})
		})
	}
}

// TestRestartContainerPinned has a single mounted file: after a rename on the host, the
// container still sees the old one.
func TestRestartContainerPinned(t *testing.T) {
	const file = "/etc/kubernetes/pki/apiserver-etcd-client.crt"
	for _, pinned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n, ca := nodetest.Serving(t)
			if pinned {
				n.Edit(t, "kube-apiserver", "    volumeMounts:\n", "    volumeMounts:\n    - {name: own, mountPath: "+file+"}\n")
				n.Edit(t, "kube-apiserver", "  volumes:\n", "  volumes:\n  - {name: own, hostPath: {path: "+file+", type: File}}\n")
			}
			n.Advance(time.Minute)
			now, err := n.Now(t.Context())
			require.NoError(t, err)
			n.Put(file, nodetest.Issue(t, &ca, "kube-apiserver-etcd-client", now, now.Add(nodetest.Day)).CertPEM())
			a := restart("auto")
			a.All = false
			if !pinned {
				nodetest.RequireClean(t, a, n)
				return
			}
			_, err = verifying().Check(t.Context(), n)
			require.ErrorContains(t, err, file+" was written at ")
			nodetest.RunStep(t, a, n)
			require.Equal(t, []string{"stop kube-apiserver-m1"}, n.Actions)
		})
	}
}

// kubeVIP is another static pod that reads admin.conf.
const kubeVIP = `apiVersion: v1
kind: Pod
metadata: {name: kube-vip, namespace: kube-system}
spec:
  containers:
  - {name: kube-vip, image: "ghcr.io/kube-vip/kube-vip:v0.9.0"}
  volumes:
  - {name: kubeconfig, hostPath: {path: /etc/kubernetes/admin.conf}}
`

// TestRestartContainerOthers has a load balancer on the master that still uses the old
// admin certificate. It is restarted if it is in components, or with others, and reported until then.
func TestRestartContainerOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.Put("/etc/kubernetes/admin.conf", []byte("x"))
		n.Put("/etc/kubernetes/manifests/kube-vip.yaml", []byte(kubeVIP))
		n.Advance(time.Minute)
		n.Start("kube-vip", "kube-vip-m1", "kube-system", "0123456789abcdef0123456789abcdef")
		nodetest.RequireClean(t, restart("auto"), n)
		n.RenewFiles("admin.conf")
		res, err := restart("auto").Check(t.Context(), n)
		require.NoError(t, err)
		require.Empty(t, res.Changes)
		require.Empty(t, res.Warnings, "a later step may restart it")
		run := afterSteps{FakeNode: n, actions: []string{"restart-container"}}
		findings := new(RestartContainer).CheckAtEnd(t.Context(), run)
		require.Len(t, findings, 1)
		require.Equal(t, "no step restarts kube-vip, so it keeps the old version of /etc/kubernetes/admin.conf", findings[0].What)
		require.Empty(t, new(RestartContainer).CheckAtEnd(t.Context(), n), "the playbook has nothing to do with it")

		named := restart("auto")
		named.Components = append(named.Components, "kube-vip")
		require.Empty(t, nodetest.RunStep(t, named, n).Warnings)
		require.Equal(t, []string{"stop kube-vip-m1"}, n.Actions)
		require.Empty(t, new(RestartContainer).CheckAtEnd(t.Context(), run))

		all := restart("auto")
		all.Others = true
		nodetest.RequireClean(t, all, n)
		n.RenewFiles("admin.conf")
		require.Equal(t, []string{"kube-vip"}, nodetest.RunStep(t, all, n).Outputs.(restartOutputs).Restarted)
		require.Equal(t, []string{"stop kube-vip-m1", "stop kube-vip-m1"}, n.Actions)
	})
}

// TestRestartContainerGone has a container that the kubelet never starts again: the step
// times out with an error, and the next component is not restarted.
func TestRestartContainerGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles(everything...)
		n.KubeletDown = true
		n.Handle("systemctl", func(context.Context, engine.Command) (engine.Output, error) { return engine.Output{}, nil })
		a, began := restart("auto"), time.Now()
		err := a.Apply(t.Context(), n)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.EqualError(t, err, "etcd: no new container yet (waited 1m0s)")
		require.LessOrEqual(t, time.Since(began), a.Wait.Std()+30*time.Second)
		require.Equal(t, []string{"stop kube-apiserver-m1", "stop etcd-m1"}, n.Actions)
	})
}

// TestRestartContainerForgotten has a kubelet that has lost track of a static pod, or backs
// off for minutes: restarting the kubelet fixes that.
func TestRestartContainerForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles("scheduler.conf")
		n.KubeletDown = true
		n.Handle("systemctl", func(_ context.Context, c engine.Command) (engine.Output, error) {
			require.Equal(t, []string{"systemctl", "restart", "--", "kubelet"}, c.Argv)
			n.Start("kube-scheduler", "kube-scheduler-m1", "kube-system", "0123456789abcdef0123456789abcdef")
			return engine.Output{}, nil
		})
		a := restart("auto")
		a.All = false
		nodetest.RunStep(t, a, n)
		require.Equal(t, []string{"stop kube-scheduler-m1"}, n.Actions)
	})
}

// TestRestartContainerThatWasDown has a kubelet that has lost track of a component which has no process. Nothing is lost
// by restarting that kubelet early.
func TestRestartContainerThatWasDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.KubeletDown = true
		n.RenewFiles("scheduler.conf")
		impatient := &RestartContainer{Components: []string{kube.Scheduler}, Method: "auto", Wait: schema.Duration(time.Second)}
		require.Error(t, impatient.Apply(t.Context(), n), "the container stops, and none follows")

		n.Handle("systemctl", func(context.Context, engine.Command) (engine.Output, error) {
			n.Start("kube-scheduler", "kube-scheduler-m1", "kube-system", "0123456789abcdef0123456789abcdef")
			return engine.Output{}, nil
		})
		began := time.Now()
		nodetest.RunStep(t, &RestartContainer{Components: []string{kube.Scheduler}, Method: "auto", Wait: schema.Duration(time.Hour)}, n)
		require.InDelta(t, startPatience.Seconds(), time.Since(began).Seconds(), 1)
	})
}

// TestRestartContainerUnhealthy does not restart the next component after an unhealthy one.
func TestRestartContainerUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles(everything...)
		n.Unhealthy["kube-apiserver"] = true
		err := restart("auto").Apply(t.Context(), n)
		require.ErrorContains(t, err, "kube-apiserver: https://172.30.0.11:6443/readyz: status 500: not yet")
		require.Equal(t, []string{"stop kube-apiserver-m1", "stop etcd-m1"}, n.Actions)
	})
}

// TestRestartContainerTogether stops components without clients together, before it waits for
// either, but not together with others.
func TestRestartContainerTogether(t *testing.T) {
	for other, want := range map[string][]string{
		"":     {"stop kube-controller-manager-m1", "stop kube-scheduler-m1"},
		"etcd": {"stop kube-controller-manager-m1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := nodetest.NewNode(t, "crictl")
			n.RenewFiles(everything...)
			n.Unhealthy["kube-controller-manager"] = true
			a := restart("auto")
			a.Components = []string{"kube-controller-manager", "kube-scheduler"}
			if other != "" {
				a.Components = slices.Insert(a.Components, 1, other)
			}
			require.ErrorContains(t, a.Apply(t.Context(), n), "kube-controller-manager: https://127.0.0.1:10257/healthz: status 500")
			require.Equal(t, want, n.Actions)
		})
	}
}

// TestRestartContainerKeepsQuorum does not stop an etcd member that the quorum needs, nor
// the API server that uses it.
func TestRestartContainerKeepsQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles(everything...)
		connected := 1
		n.Answer("http://127.0.0.1:2381/metrics", func() (engine.Response, error) {
			body := "etcd_server_has_leader 1\n"
			for i := range 3 {
				body += fmt.Sprintf("etcd_network_known_peers{Local=\"0\",Remote=\"%d\"} 1\n", i)
			}
			for i := range connected {
				body += fmt.Sprintf("etcd_network_active_peers{Local=\"0\",Remote=\"%d\"} 1\n", i+1)
			}
			return engine.Response{Status: 200, Body: []byte(body)}, nil
		})
		const want = "this member is connected to 1 of the 2 others, and without it etcd needs 2 for a quorum"
		require.ErrorContains(t, restart("auto").Apply(t.Context(), n), want)
		require.Empty(t, n.Actions)
		nodetest.RequireClean(t, &waitReady{Components: []string{"etcd"}}, n) // the member is healthy, but still needed

		connected = 2
		nodetest.RunStep(t, restart("auto"), n)
		require.Len(t, n.Actions, 4)
	})
}

// TestRestartContainerKeepsQuorumOldEtcd is the same with etcd 3.5, whose metrics lack the
// number of members.
func TestRestartContainerKeepsQuorumOldEtcd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles(everything...)
		n.Respond("http://127.0.0.1:2381/metrics", 200, "etcd_server_has_leader 1\netcd_network_active_peers{Local=\"0\",Remote=\"1\"} 1\n")
		n.Etcdctl = map[string]string{"member list": nodetest.MemberList, "health --cluster": strings.Replace(nodetest.MemberHealth, `"health":true,"took":"13.141621ms"`, `"health":false`, 1)}
		require.ErrorContains(t, restart("auto").Apply(t.Context(), n), "this member is connected to 1 of the 2 others, and without it etcd needs 2 for a quorum")
		require.Empty(t, n.Actions)

		n.Etcdctl["health --cluster"] = nodetest.MemberHealth
		nodetest.RunStep(t, restart("auto"), n)
		require.Len(t, n.Actions, 4)
	})
}

// TestRestartContainerInterrupted moves the manifest back even if interrupted, and the next
// run moves back a manifest that was left behind.
func TestRestartContainerInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles("scheduler.conf")
		ctx, cancel := context.WithCancel(t.Context())
		n.Handle("mv", func(c context.Context, cmd engine.Command) (engine.Output, error) {
			cancel()
			return n.Move(c, cmd)
		})
		require.ErrorIs(t, restart("manifest").Apply(ctx, n), context.Canceled)
		require.Equal(t, []string{"out kube-scheduler", "in kube-scheduler"}, n.Actions)

		n.Actions, n.Armed = nil, true
		_, err := n.Move(t.Context(), engine.Command{Argv: []string{"mv", "/etc/kubernetes/manifests/etcd.yaml", "/var/lib/certbook/parked/earlier/etc@kubernetes@manifests@etcd.yaml"}})
		require.NoError(t, err)
		nodetest.RunStep(t, restart("auto"), n)
		require.Equal(t, []string{"out etcd", "in etcd"}, n.Actions)
		_, ok := n.File("/etc/kubernetes/manifests/etcd.yaml")
		require.True(t, ok)

		// The file gets its original name back, whatever that is.
		etcd, _ := n.File("/etc/kubernetes/manifests/etcd.yaml")
		n.Delete("/etc/kubernetes/manifests/etcd.yaml")
		n.PutFile("/var/lib/certbook/parked/earlier/etc@kubernetes@manifests@10-etcd.yaml", etcd)
		nodetest.RunStep(t, restart("auto"), n)
		_, ok = n.File("/etc/kubernetes/manifests/10-etcd.yaml")
		require.True(t, ok)
	})
}

// TestRestartContainerMoveFails moves the manifest back if the command that moved it out
// reports an error, as after a lost connection.
func TestRestartContainerMoveFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles("scheduler.conf")
		lost := errors.New("connection lost")
		n.Handle("mv", func(ctx context.Context, cmd engine.Command) (engine.Output, error) {
			out, err := n.Move(ctx, cmd)
			if err == nil && len(n.Actions) == 1 {
				err = lost
			}
			return out, err
		})
		require.ErrorIs(t, restart("manifest").Apply(t.Context(), n), lost)
		require.Equal(t, []string{"out kube-scheduler", "in kube-scheduler"}, n.Actions)
	})
}

// TestRestartContainerFollows restarts processes that have read reverted files, and nothing
// else.
func TestRestartContainerFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t, "crictl")
		n.RenewFiles("scheduler.conf")
		a := restart("auto")
		nodetest.RunStep(t, a, n)
		n.RenewFiles("scheduler.conf")
		a.Force, n.Actions = true, nil
		a.Follow()
		nodetest.RunStep(t, a, n)
		require.Equal(t, []string{"stop kube-scheduler-m1"}, n.Actions)
	})
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.NewNode(t)
		a := restart("manifest")
		n.RenewFiles("scheduler.conf")
		nodetest.RunStep(t, a, n)
		n.RenewFiles("scheduler.conf")
		a.Follow()
		a.Components, n.Actions = []string{"kube-controller-manager", "kube-scheduler"}, nil
		nodetest.RunStep(t, a, n)
		require.Equal(t, []string{"out kube-scheduler", "in kube-scheduler"}, n.Actions)
	})
}

func TestRestartContainerRefuses(t *testing.T) {
	require.ErrorContains(t, (&RestartContainer{Components: []string{"etcd*"}}).Validate(), `"etcd*" is not a container's name`)
	require.ErrorContains(t, (&RestartContainer{Components: []string{"etcd", "etcd"}}).Validate(), `"etcd" is listed twice`)
	require.NoError(t, restart("auto").Validate())
}
