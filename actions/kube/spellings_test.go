package kube

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// The kubelet parses its flags with pflag, so that package judges random command lines. For the configuration file,
// a decoder of YAML does, which knows the Booleans of YAML 1.1.
func TestBooleansAreReadAsTheKubeletReadsThem(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list string) string { words := strings.Fields(list); return words[random.IntN(len(words))] }
	for range 300 {
		word := pick("true True TRUE yes Yes y on ON false False FALSE no NO N off Off")
		var inFile bool
		require.NoError(t, yaml.Unmarshal([]byte(word), &inFile))

		flags := pflag.NewFlagSet("kubelet", pflag.ContinueOnError)
		flags.SetOutput(io.Discard)
		flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
			return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
		})
		failsWithSwap := flags.Bool("fail-swap-on", inFile, "")
		rotates := flags.Bool("rotate-certificates", inFile, "")
		requests := flags.Bool("rotate-server-certificates", inFile, "")
		var args []string
		for range random.IntN(4) {
			name := pick("--fail-swap-on --fail_swap_on --rotate-certificates --rotate-server-certificates")
			args = append(args, strings.TrimSuffix(name+"="+pick("- 1 t T true True TRUE 0 f F false False FALSE"), "=-"))
		}
		require.NoError(t, flags.Parse(args))

		config := fmt.Sprintf("kind: KubeletConfiguration\nfailSwapOn: %s\nrotateCertificates: %[1]s\nserverTLSBootstrap: %[1]s\n", word)
		k := Survey(filesOf(map[string]string{kubeletConfig: config, kubeadmFlags: `ARGS="` + strings.Join(args, " ") + `"`})).Kubelet
		require.Equal(t, []bool{*failsWithSwap, *rotates, *requests}, []bool{!k.SwapAllowed, !k.RotationOff, k.ServerTLSBootstrap}, "%s %s", word, args)
	}
}

func TestOtherFormsOfTheKubeletsConfiguration(t *testing.T) {
	read := func(config string) Kubelet { return Survey(filesOf(map[string]string{kubeletConfig: config})).Kubelet }
	require.True(t, read("failSwapOn: true\nfailSwapOn: false").SwapAllowed, "an appended line wins")
	require.True(t, read("a: &a {failSwapOn: no}\n<<: [*a]").SwapAllowed)
	require.True(t, read(`{"failSwapOn": false}`).SwapAllowed)
	require.False(t, read("failSwapOn:").SwapAllowed)
	require.Empty(t, read("healthzPort: 0x0").HealthURL)
	require.Equal(t, "127.0.0.1:10251", read("port: 10_251").Address)
	require.Equal(t, "/var/lib/kubelet/tls/own.crt", read("tlsCertFile: tls/own.crt").ServingCert)
}

// The package's /etc/default/kubelet sets KUBELET_EXTRA_ARGS to nothing, which replaces the value of a drop-in.
func TestTheKubeletGetsTheFlagsThatSystemdGivesIt(t *testing.T) {
	const unit = "/usr/lib/systemd/system/kubelet.service"
	files := map[string]string{
		unit: "ExecStart=/usr/bin/kubelet --hidden",
		unit + ".d/10-kubeadm.conf": "EnvironmentFile=-" + kubeadmFlags + "\nEnvironmentFile=-/etc/site/kubelet\n" +
			"ExecStart=\nExecStart=/usr/bin/kubelet $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS",
		"/etc/systemd/system/kubelet.service.d/20-swap.conf": `Environment="KUBELET_EXTRA_ARGS=--fail-swap-on=false"`,
		kubeadmFlags:             `KUBELET_KUBEADM_ARGS="--a=1"`,
		"/etc/sysconfig/kubelet": "KUBELET_EXTRA_ARGS=--not-read",
	}
	l := Survey(filesOf(files))
	require.Equal(t, Args{"--a=1", "--fail-swap-on=false"}, l.Kubelet.Args)
	require.Contains(t, l.MorePatterns(), "/etc/site/kubelet")

	files["/etc/site/kubelet"] = "KUBELET_EXTRA_ARGS=\n"
	require.Equal(t, Args{"--a=1"}, Survey(filesOf(files)).Kubelet.Args)
}

func TestAManifestIsReadAsKubernetesReadsIt(t *testing.T) {
	m, err := ParseManifest("api.yaml", []byte(`{apiVersion: v1, kind: Pod, spec: {hostNetwork: Yes, containers: [{name: kube-apiserver,
  env: [{name: PORT, value: "8443"}],
  command: [kube-apiserver, --secure_port=$(PORT), --a=$(UNKNOWN), --etcd-servers=https://a, "--etcd-servers=https://b,https://c"]}]}}`))
	require.NoError(t, err)
	require.True(t, m.HostNetwork)
	require.Equal(t, "8443", m.SecurePort())
	require.Equal(t, "$(UNKNOWN)", m.Args.Value("a"))
	require.Equal(t, []string{"https://a", "https://b", "https://c"}, m.Args.joinedList("etcd-servers"))
}

func TestEtcdIgnoresItsVariablesBesideAConfigurationFile(t *testing.T) {
	m, _ := Survey(filesOf(map[string]string{
		"/etc/systemd/system/etcd.service": "Environment=ETCD_NAME=old ETCD_CERT_FILE=/old.crt\nExecStart=/bin/etcd --config-file /etc/etcd/etcd.yaml",
		"/etc/etcd/etcd.yaml":              "name: m1",
	})).etcdUnit(Etcd)
	require.Equal(t, []string{"m1", ""}, []string{m.Args.Value("name"), m.Args.Value("cert-file")})
}
