package kube

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/kubetest"
)

func TestFlagsOfTheKubeletOverrideItsConfiguration(t *testing.T) {
	type settings struct {
		address, healthURL, servingCert string
		swapAllowed, requestsServing    bool
	}
	const config = "address: 10.0.0.1\nport: 1\nhealthzBindAddress: 10.0.0.2\nhealthzPort: 2\ntlsCertFile: /a//b.crt\nfailSwapOn: false\nserverTLSBootstrap: true"
	const flags = "--address=:: --port=3 --healthz-bind-address=0.0.0.0 --healthz-port=4 --tls-cert-file=/c.crt --fail-swap-on --rotate-server-certificates=false"
	for name, c := range map[string]struct {
		config, flags string
		want          settings
	}{
		"the defaults":       {"", "", settings{address: "127.0.0.1:10250", healthURL: "http://127.0.0.1:10248/healthz"}},
		"the configuration":  {config, "", settings{"10.0.0.1:1", "http://10.0.0.2:2/healthz", "/a/b.crt", true, true}},
		"both":               {config, flags, settings{"[::1]:3", "http://127.0.0.1:4/healthz", "/c.crt", false, false}},
		"no health endpoint": {"healthzPort: 0", "--fail-swap-on=false", settings{address: "127.0.0.1:10250", swapAllowed: true}},
	} {
		k := Survey(filesOf(map[string]string{kubeletConfig: c.config, kubeadmFlags: `ARGS="` + c.flags + `"`})).Kubelet
		require.Equal(t, c.want, settings{k.Address, k.HealthURL, k.ServingCert, k.SwapAllowed, k.ServerTLSBootstrap}, name)
	}
}

func TestTheSitesFlagsOverrideThoseOfKubeadmAndTheUnit(t *testing.T) {
	k := Survey(filesOf(map[string]string{
		"/etc/default/kubelet":                "ARGS=--a=site",
		kubeadmFlags:                          `ARGS="--a=kubeadm --b=kubeadm"`,
		"/etc/systemd/system/kubelet.service": "ExecStart=/opt/start-node --a=unit --b=unit --c=unit",
	})).Kubelet
	require.Equal(t, Args{"--a=unit", "--b=unit", "--c=unit", "--a=kubeadm", "--b=kubeadm", "--a=site"}, k.Args)
}

// TestTheLastCommandOfTheKubeletCounts has the drop-ins of an external etcd's host beside the files of the packages.
func TestTheLastCommandOfTheKubeletCounts(t *testing.T) {
	const (
		packaged = "/usr/lib/systemd/system/kubelet.service"
		dropIns  = "/etc/systemd/system/kubelet.service.d/"
		config   = "--config=" + dropIns + "kubelet.conf"
		start    = "ExecStart=\nExecStart=/usr/bin/kubelet "
	)
	for name, dropIn := range map[string]string{
		"as on kubernetes.io":       start + config + "\nRestart=always",
		"without environment files": "Environment=\nEnvironmentFile=\n" + start + config,
		"after another command":     "EnvironmentFile=\n" + start + "--container-runtime=docker\n" + start + config,
		"from a variable":           "EnvironmentFile=\nEnvironment=ETCD=" + config + "\n" + start + "$ETCD",
	} {
		l := Survey(filesOf(map[string]string{
			packaged: "[Service]\nExecStart=/usr/bin/kubelet",
			packaged + ".d/10-kubeadm.conf": "[Service]\nEnvironment=CONFIG=--config=" + kubeletConfig + "\nEnvironmentFile=-" + kubeadmFlags + "\n" +
				start + "$CONFIG $KUBELET_KUBEADM_ARGS",
			kubeadmFlags:                             "KUBELET_KUBEADM_ARGS=--container-runtime-endpoint=/run/left-over.sock",
			dropIns + "20-etcd-service-manager.conf": "[Service]\n" + dropIn,
			dropIns + "kubelet.conf":                 "kind: KubeletConfiguration\ncontainerRuntimeEndpoint: unix:///run/crio/crio.sock",
		}))
		require.Equal(t, Args{config}, l.Kubelet.Args, name)
		runtime, err := DetectRuntime(l)
		require.NoError(t, err, name)
		require.Equal(t, CRIO, runtime.Kind, name)
	}
}

func TestRotationIsOnlyCalledOffIfThatIsCertain(t *testing.T) {
	const withoutRotation = "kind: KubeletConfiguration\n"
	for name, c := range map[string]struct {
		config, flags string
		want          bool
	}{
		"off by default":           {withoutRotation, "", true},
		"off by a flag":            {withoutRotation, "--rotate-certificates=false", true},
		"on by a flag":             {withoutRotation, "--rotate-certificates=true", false},
		"on in the file":           {withoutRotation + "rotateCertificates: true", "", false},
		"a drop-in may turn it on": {withoutRotation, "--config-dir=/etc/kubelet.d", false},
		"another document":         {"kind: Pod", "", false},
		"a damaged file":           {"[", "", false},
	} {
		l := Survey(filesOf(map[string]string{kubeletConfig: c.config, kubeadmFlags: "ARGS=" + c.flags}))
		require.Equal(t, c.want, l.Kubelet.RotationOff, name)
		renewedBy := map[bool]string{true: ByCertbook, false: ByKubelet}[c.want]
		require.Equal(t, renewedBy, Find(Inventory(l, nil), "kubelet-client").RenewedBy, name)
	}
}

func TestOnlyARegularFileKeepsTheKubeletFromRotating(t *testing.T) {
	for name, c := range map[string]struct {
		file File
		want bool
	}{
		"a regular file":        {File{Path: kubeletClientPEM}, true},
		"in a linked directory": {File{Path: kubeletClientPEM, Target: "/data/pki/" + currentPEM}, true},
		"a link":                {File{Path: kubeletClientPEM, Target: "/data/pki/kubelet-client-2026.pem"}, false},
		"an unreadable file":    {File{Path: kubeletClientPEM, Err: "permission denied"}, false},
		"no file":               {File{Path: "/other"}, false},
	} {
		what, _ := Survey([]File{c.file}).RotationProblem()
		require.Equal(t, c.want, what != "", name)
	}
}

func TestNotRotatedNamesTheFile(t *testing.T) {
	require.Equal(t, "refers to the client certificate /a.pem, which nothing rotates", Kubelet{ClientFile: "/a.pem"}.NotRotated())
}

func TestOnlyTheRotatedCertificateMakesKubeletConfHarmless(t *testing.T) {
	valid := []*x509.Certificate{validFor(365*day, 100*day)}
	require.False(t, Layout{}.IgnoresKubeletConf([]Found{{Cert: Cert{Name: "apiserver"}, Chain: valid}}, kubetest.Noon))
}

func TestWhichServingCertificateIsTheKubeletsOwn(t *testing.T) {
	h := newHost(t)
	own := found(t, h, "kubelet-server")
	for name, c := range map[string]struct {
		change func(f *Found)
		want   bool
	}{
		"as the kubelet made it":     {func(*Found) {}, true},
		"lost":                       {func(f *Found) { f.Chain = nil }, true},
		"in a linked directory":      {func(f *Found) { f.Target = "/data/pki/kubelet.crt" }, true},
		"a link to another file":     {func(f *Found) { f.Target = "/etc/ssl/host.crt" }, false},
		"requested from the cluster": {func(f *Found) { f.CA = "ca" }, false},
		"not in use":                 {func(f *Found) { f.Unused = true }, false},
		"another certificate":        {func(f *Found) { f.Name = "apiserver" }, false},
		"signed by another CA":       {func(f *Found) { f.Chain = chainOf(kubetest.Issue(t, h.ca, kubetest.Leaf(t, "m1@1700000000"))) }, false},
	} {
		f := own
		c.change(&f)
		_, got := OwnPair([]Found{f})
		require.Equal(t, c.want, got, name)
	}
}
