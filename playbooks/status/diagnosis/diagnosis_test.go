package diagnosis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"certbook/actions/certs"
	"certbook/actions/kube/codes"
	"certbook/actions/kube/trust"
	"certbook/engine"
	"certbook/schema/advice"

	"github.com/stretchr/testify/require"
)

// machine is a master of a simulated cluster. The simulation knows Kubernetes, and nothing of the diagnosis.
type machine struct {
	name           string
	off            bool
	excluded       bool // --limit leaves it out.
	expired        bool // Its certificates for etcd and the API have expired.
	due            bool
	kubeletExpired bool // It was rebooted with an expired kubelet.conf, so nothing runs.
	obstacle       string
}

func (m *machine) runs() bool  { return !m.off && !m.kubeletExpired && m.obstacle == "" }
func (m *machine) works() bool { return m.runs() && !m.expired }

type world struct {
	masters       []*machine
	oldKubeconfig bool
}

func (w *world) count(matches func(*machine) bool) (n int) {
	for _, m := range w.masters {
		if matches(m) {
			n++
		}
	}
	return n
}

func (w *world) hasQuorum() bool { return 2*w.count((*machine).works) > len(w.masters) }

func (w *world) String() string {
	var list []string
	for _, m := range w.masters {
		list = append(list, fmt.Sprintf("%+v", *m))
	}
	return strings.Join(list, "\n")
}

func randomWorld(r *rand.Rand) *world {
	w := &world{oldKubeconfig: r.IntN(3) == 0}
	for i := range []int{1, 3, 3, 5}[r.IntN(4)] {
		m := &machine{name: fmt.Sprint("m", i+1), off: r.IntN(8) == 0, expired: r.IntN(2) == 0, due: r.IntN(3) == 0, kubeletExpired: r.IntN(6) == 0}
		if r.IntN(8) == 0 {
			m.obstacle = []string{codes.Swap, codes.DiskFull, codes.ManifestDuplicate, codes.RuntimeDown, codes.ManifestMissing}[r.IntN(5)]
		}
		w.masters = append(w.masters, m)
	}
	return w
}

func finding(code string, a advice.Advice) engine.Finding {
	return engine.Finding{Code: code, What: code, Renewal: a.Runs(advice.Renew), OnlyDue: code == codes.CertificateDue}.With(a)
}

// observe returns what a check would find.
func (w *world) observe() (hosts []Host) {
	for _, m := range w.masters {
		if m.excluded {
			continue
		}
		h := Host{Name: m.name, Unreachable: m.off}
		if !m.off {
			w.examine(m, &h)
		}
		hosts = append(hosts, h)
	}
	if i := slices.IndexFunc(hosts, func(h Host) bool { return !h.Unreachable }); i >= 0 && w.oldKubeconfig {
		hosts[i].Findings = append(hosts[i].Findings, finding(codes.OwnKubeconfig, advice.Advice{Verb: advice.VerbKubeconfig}))
	}
	return hosts
}

func (w *world) examine(m *machine, h *Host) {
	report := func(code string, a advice.Advice) { h.Findings = append(h.Findings, finding(code, a)) }
	state := "ok"
	h.Expiry = &certs.Expiry{Node: m.name, Trust: trust.Held{Excluded: w.count(func(m *machine) bool { return m.excluded })}}
	switch {
	case m.expired:
		state = "expired"
		h.Expiry.EtcdExpired = 2
	case m.due:
		state = "due"
		report(codes.CertificateDue, advice.Run(advice.Renew))
	}
	if m.expired || m.kubeletExpired {
		h.Expiry.APIExpired, h.Expiry.PlaneExpired, h.Expiry.EtcdDown = 1, 1, true
		report(codes.CertificateExpired, advice.Run(advice.Renew))
	}
	for _, name := range []string{"apiserver", "apiserver-etcd-client", "etcd-server", "etcd-peer"} {
		h.Expiry.Certificates = append(h.Expiry.Certificates, certs.Certificate{Name: name, State: state, RenewedBy: "kubeadm"})
	}
	if m.kubeletExpired {
		report(codes.KubeletFailing, advice.Manual("read the log"))
	}
	if m.obstacle != "" {
		report(m.obstacle, advice.Manual("remove "+m.obstacle))
	}
	h.View.Time = "2027-01-01T00:00:00Z"
	if !m.works() || !w.hasQuorum() {
		h.View.Problem = "connection refused"
		report(codes.APIDown, trust.MendTheRest())
	}
}

// take does what a step says. It fails the test if a run would refuse, or would take a working control plane down.
func (w *world) take(t *testing.T, step advice.Step, r *rand.Rand) {
	a := step.Advice
	reached := slices.DeleteFunc(slices.Clone(w.masters), func(m *machine) bool { return m.excluded })
	switch {
	case step.Kind == advice.KindPerson && len(step.Hosts) > 0:
		for _, m := range w.masters {
			if slices.Contains(step.Hosts, m.name) && a.Text == "remove "+m.obstacle {
				m.obstacle = ""
			}
		}
	case step.Kind == advice.KindPerson:
		mayLeaveOut := strings.Contains(a.Text, "--limit")
		require.Equal(t, 2*w.count(func(m *machine) bool { return !m.off }) > len(w.masters), mayLeaveOut)
		require.NotContains(t, a.Text, "etcd", "the masters may have an external etcd")
		leaveOut := mayLeaveOut && r.IntN(2) == 0
		for _, m := range w.masters {
			m.excluded = m.off && leaveOut
			m.off = m.excluded
		}
	case a.Verb == advice.VerbKubeconfig:
		require.True(t, w.hasQuorum(), "no API server can accept the new certificate")
		w.oldKubeconfig = false
	case a.Runs(advice.Recover):
		require.False(t, w.hasQuorum(), "a recovery would take a working cluster down")
		for _, m := range reached {
			require.False(t, m.off || m.obstacle != "", "preflight refuses %s", m.name)
			*m = machine{name: m.name}
		}
	case a.Runs(advice.Renew):
		for _, m := range reached {
			require.False(t, m.off || m.obstacle != "", "preflight refuses %s", m.name)
			if a.Limit != "" && !slices.Contains(strings.Split(a.Limit, ","), m.name) {
				continue
			}
			anyIsDown := slices.ContainsFunc(reached, func(other *machine) bool { return !other.works() })
			require.False(t, m.works() && anyIsDown, "the gate of %s refuses", m.name)
			*m = machine{name: m.name}
			require.True(t, w.hasQuorum(), "the renewed etcd of %s finds no quorum", m.name)
		}
	default:
		t.Fatalf("nobody can take the step %+v", step)
	}
}

// TestEveryRouteEnds follows the first step of the diagnosis in random clusters until nothing is left to do.
func TestEveryRouteEnds(t *testing.T) {
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 65))
		w := randomWorld(r)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for steps := 0; ; steps++ {
				d := Diagnose(w.observe(), Circumstances{})
				if len(d.Route) == 0 {
					break
				}
				t.Logf("%s\nstep: %+v", w, d.Route[0])
				require.Less(t, steps, 12, "the route does not end")
				requireStable(t, w.observe(), d)
				w.take(t, d.Route[0], r)
			}
			require.False(t, w.oldKubeconfig)
			for _, m := range w.masters {
				require.True(t, m.excluded || m.works() && !m.due, "%+v", m)
			}
		})
	}
}

// requireStable checks that a diagnosis has no symptom, and that its causes lead to the same first step again.
func requireStable(t *testing.T, hosts []Host, d Diagnosis) {
	hasCause := slices.ContainsFunc(d.Route, func(s advice.Step) bool {
		return s.Kind == advice.KindRepair || len(s.Hosts) > 0 && s.Kind == advice.KindPerson
	})
	for i, h := range hosts {
		hosts[i].Findings = d.Causes[h.Name]
		require.False(t, hosts[i].has(codes.KubeletFailing))
		require.False(t, hasCause && hosts[i].isDamaged() && hosts[i].has(codes.APIDown))
	}
	require.Equal(t, d.Route[0], Diagnose(hosts, Circumstances{}).Route[0])
}

func firstSteps(d Diagnosis) (list []string) {
	for _, s := range d.Route {
		list = append(list, string(s.Kind)+": "+s.Advice.String())
	}
	return list
}

func TestStoppedOperation(t *testing.T) {
	w := &world{masters: []*machine{{name: "m1", expired: true}}}
	resume := advice.Resume("7")
	for name, c := range map[string]struct {
		stopped Stopped
		want    []string
	}{
		"a recovery is finished, and not started again": {
			Stopped{Playbook: advice.Recover, What: "cut off", Finish: resume}, []string{"repair: certbook resume 7"}},
		"the drop of a key is left to a person": {
			Stopped{Playbook: advice.RotateCA, What: "cut off", Finish: resume, NeedsPerson: true},
			[]string{"person: certbook resume 7", "repair: certbook run recover"}},
		"damage comes before a third try": {
			Stopped{Playbook: advice.RotateCA, What: "failed", Finish: resume, FailedAgain: true, Obstacle: advice.Manual("fix it")},
			[]string{"repair: certbook run recover", "person: fix it"}},
	} {
		require.Equal(t, c.want, firstSteps(Diagnose(w.observe(), Circumstances{Stopped: &c.stopped})), name)
	}
}

// A master that was restored from a backup would make the resumed rotation fail.
func TestCAsAreRestoredBeforeStoppedRotation(t *testing.T) {
	hosts := (&world{masters: []*machine{{name: "m1"}}}).observe()
	hosts[0].Findings = []engine.Finding{finding(codes.CADamaged, advice.Run(advice.Restore, "from=m2"))}
	stopped := Stopped{Playbook: advice.RotateCA, What: "cut off", Finish: advice.Resume("7")}
	route := Diagnose(hosts, Circumstances{Stopped: &stopped}).Route
	require.Len(t, route, 1)
	require.Equal(t, advice.KindPerson, route[0].Kind)
	require.Equal(t, "certbook run restore-ca --set from=m2 --break-lock", route[0].Advice.Command())
}

func TestSomeStepsAreNeverAutomatic(t *testing.T) {
	for _, fix := range []advice.Advice{
		advice.Run(advice.RotateCA, "stage=drop"), advice.Run(advice.RotateCA, "stage=sign"), advice.Run(advice.RotateSAKey, "stage=back"),
		advice.Run(advice.Restore, "adopt=[m2]"), advice.Run(advice.Restore, "minority=true"),
	} {
		hosts := (&world{masters: []*machine{{name: "m1"}}}).observe()
		hosts[0].Findings = []engine.Finding{finding(codes.CADamaged, fix)}
		require.Equal(t, []string{"person: " + fix.String()}, firstSteps(Diagnose(hosts, Circumstances{})))
	}
}

func TestWorkerAloneIsSentToMaster(t *testing.T) {
	worker := Host{
		Name:     "localhost",
		Expiry:   &certs.Expiry{Node: "w1", Certificates: []certs.Certificate{{Name: "kubelet.conf/ca"}}},
		Findings: []engine.Finding{finding(codes.CertificateExpired, advice.Run(advice.Kubelets))},
	}
	route := Diagnose([]Host{worker}, Circumstances{}).Route
	require.Len(t, route, 1)
	require.Equal(t, advice.KindPerson, route[0].Kind)
	require.Contains(t, route[0].Advice.Text, "certbook repair -i MASTER,w1 --masters MASTER --workers w1")

	withMaster := append((&world{masters: []*machine{{name: "m1", expired: true}}}).observe(), worker)
	require.Equal(t, []string{"repair: certbook run recover", "repair: certbook run kubelets"}, firstSteps(Diagnose(withMaster, Circumstances{})))
}
