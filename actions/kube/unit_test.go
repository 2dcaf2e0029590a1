package kube

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

// TestUnits finds the components of a control plane in systemd units: of a manually
// installed cluster, and of a distribution with arguments in environment files.
func TestUnits(t *testing.T) {
	h := newHost(t)
	for _, c := range []string{APIServer, ControllerManager, Scheduler} {
		h.drop("/etc/kubernetes/manifests/" + c + ".yaml")
	}
	h.put("/usr/lib/systemd/system/kube-apiserver.service", []byte("[Service]\nExecStart=/bin/false --client-ca-file=/nowhere/ca.crt\n")) // hidden by the next
	h.put("/etc/systemd/system/kube-apiserver.service", []byte(`[Unit]
Description=Kubernetes API Server
[Service]
Environment="PKI=/var/lib/kubernetes" ADDRESS=172.30.0.11
# ExecStart=/bin/true
ExecStart=/usr/local/bin/kube-apiserver \
  --advertise-address=${ADDRESS} \
  --client-ca-file=${PKI}/ca.crt \
  --tls-cert-file=${PKI}/apiserver.crt "--tls-private-key-file=${PKI}/apiserver.key" \
  --etcd-servers=https://172.30.0.11:2379 $MORE
Restart=on-failure
`))
	h.put("/etc/systemd/system/kube-apiserver.service.d/10-more.conf", []byte("[Service]\nEnvironment='MORE=--secure-port 8443'\n"))
	h.put("/lib/systemd/system/kube-controller-manager.service", []byte(`[Service]
EnvironmentFile=-/etc/kubernetes/config
EnvironmentFile=-/etc/kubernetes/controller-manager
ExecStart=/usr/bin/kube-controller-manager $KUBE_LOG $KUBE_CONTROLLER_MANAGER_ARGS
`))
	l := Survey(h.files)
	require.Equal(t, "/var/lib/kubernetes", l.CertificatesDir)
	require.Subset(t, l.MorePatterns(), []string{"/etc/kubernetes/controller-manager", "/var/lib/kubernetes/*.crt", "/var/lib/kubernetes/apiserver.crt"})

	api, ok := l.Pods.Component(APIServer)
	require.True(t, ok)
	require.Equal(t, "kube-apiserver.service", api.Unit)
	require.Equal(t, "https://172.30.0.11:8443/readyz", api.HealthURL())
	require.Equal(t, []Endpoint{{Address: "172.30.0.11:8443", Path: "/var/lib/kubernetes/apiserver.crt"}}, api.Serves())

	h.put("/etc/kubernetes/controller-manager", []byte("# arguments\nKUBE_CONTROLLER_MANAGER_ARGS=\"--kubeconfig=/etc/kubernetes/controller-manager.conf --bind-address 127.0.0.1\"\n"))
	manager, ok := Survey(h.files).Pods.Component(ControllerManager)
	require.True(t, ok)
	require.Equal(t, Args{"--kubeconfig=/etc/kubernetes/controller-manager.conf", "--bind-address", "127.0.0.1"}, manager.Args)
	require.Equal(t, []Read{{Flag: "kubeconfig", Path: "/etc/kubernetes/controller-manager.conf"}}, manager.Reads())
	require.Equal(t, "https://127.0.0.1:10257/healthz", manager.HealthURL())

	_, ok = l.Pods.Component(Scheduler)
	require.False(t, ok)
	h.put("/etc/kubernetes/manifests/kube-apiserver.yaml", kubetest.Testdata(t, "manifests/kube-apiserver.yaml"))
	api, _ = Survey(h.files).Pods.Component(APIServer)
	require.Empty(t, api.Unit, "a unit beside a static pod is a left-over")
}

func TestCertificatesWithoutComponents(t *testing.T) {
	h := newHost(t)
	require.False(t, Survey(h.files).Unused())
	for _, c := range Components() {
		h.drop("/etc/kubernetes/manifests/" + c + ".yaml")
	}
	require.True(t, Survey(h.files).Unused())
	h.drop("/etc/kubernetes/pki/apiserver.crt")
	require.False(t, Survey(h.files).Unused(), "a worker")
}

func TestAUnitIsReadAsSystemdReadsIt(t *testing.T) {
	const unit, start = "/etc/systemd/system/kube-scheduler.service", "\nExecStart=/bin/scheduler "
	const envFile = "EnvironmentFile=/env" + start + "${A}"
	for name, c := range map[string]struct {
		files map[string]string
		want  Args
	}{
		"quotes keep words together":    {map[string]string{unit: start + `"a 'b" '' c`}, Args{"a 'b", "", "c"}},
		"$A is split, and ${A} is not":  {map[string]string{unit: `Environment="A=x y"` + start + "$A ${A}"}, Args{"x", "y", "x y"}},
		"comments and empty lines":      {map[string]string{unit: envFile, "/env": "#A=1\n\n;A=2\nA=3\nA"}, Args{"3"}},
		"quotes around a value":         {map[string]string{unit: envFile, "/env": "A = 'x'"}, Args{"x"}},
		"an empty value in quotes":      {map[string]string{unit: envFile, "/env": `A=""`}, Args{""}},
		"a single quote":                {map[string]string{unit: envFile, "/env": `A="`}, Args{""}},
		"two different quotes":          {map[string]string{unit: envFile, "/env": `A="x'`}, Args{`x'`}},
		"equal ends are no quotes":      {map[string]string{unit: envFile, "/env": "A=aba"}, Args{"aba"}},
		"an empty setting resets files": {map[string]string{unit: envFile + "\nEnvironmentFile=", "/env": "A=x"}, Args{""}},
		"a relative file is ignored":    {map[string]string{unit: envFile + "\nEnvironmentFile=env", "/env": "A=x"}, Args{"x"}},
		"quotes around several lines":   {map[string]string{unit: "EnvironmentFile=/env" + start + "$A", "/env": "A=\"x\n  y\"\nB=z"}, Args{"x", "y"}},
		"the last name wins": {map[string]string{
			unit:               start + "unit",
			unit + ".d/a.conf": start + "etc",
			"/lib/systemd/system/kube-scheduler.service.d/z.conf": start + "lib",
		}, Args{"lib"}},
		"of one name, the drop-in in /etc wins": {map[string]string{
			unit:                 start + "unit",
			unit + ".d/a.conf":   start + "etc",
			unit + ".d/b.backup": start + "backup",
			"/lib/systemd/system/kube-scheduler.service.d/a.conf": start + "lib",
		}, Args{"etc"}},
	} {
		m, _ := Survey(filesOf(c.files)).Pods.Component(Scheduler)
		require.Equal(t, c.want, m.Args, name)
	}
}
