package kube

import (
	"maps"
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// surveyInRounds surveys a host as a run does, which only reads the files that it is led to.
func surveyInRounds(texts map[string]string) (l Layout) {
	patterns := Patterns()
	for range 5 {
		isUnread := func(f File) bool {
			return !slices.ContainsFunc(patterns, func(p string) bool { matches, _ := path.Match(p, f.Path); return matches })
		}
		l = Survey(slices.DeleteFunc(filesOf(texts), isUnread))
		patterns = append(patterns, l.MorePatterns(patterns...)...)
	}
	return l
}

const (
	etcdService = "/etc/systemd/system/etcd.service"
	startsEtcd  = "\nExecStart=/usr/bin/etcd"
	serverFlags = " --listen-client-urls https://10.0.0.1:2379 --cert-file=/ssl/server.crt"
	peerFlags   = " --listen-peer-urls https://10.0.0.1:2380 --peer-cert-file=/ssl/peer.crt"
)

// memberWith returns the files of a member of etcd, and some more.
func memberWith(more map[string]string) map[string]string {
	const variables = "ETCD_LISTEN_CLIENT_URLS=https://10.0.0.1:2379\nETCD_CERT_FILE=/ssl/server.crt\nETCD_PEER_CERT_FILE=/ssl/peer.crt\n"
	files := map[string]string{
		"/ssl/server.crt": "x", "/ssl/peer.crt": "x",
		"/etc/hostname": "E1.example\n", "/etc/machine-id": "0a1b\n", "/etc/os-release": "ID=\"debian\"\n",
		"/etc/default/etcd": variables, "/env/E1.example": variables, "/env/E1-0a1b-debian": variables,
	}
	maps.Copy(files, more)
	return files
}

func TestUnitsOfEtcdThatAreUnderstood(t *testing.T) {
	for _, unit := range []string{
		"Environment=ETCD_NAME=%H\nEnvironmentFile=-/etc/default/%p\nUser=etcd" + startsEtcd + " $MORE",
		"EnvironmentFile=%E/default/%N" + startsEtcd,
		"EnvironmentFile=/env/%H" + startsEtcd,
		"EnvironmentFile=/env/%l-%m-%o" + startsEtcd,
		"EnvironmentFile=/etc/default/etc?" + startsEtcd,
		"Environment=UNUSED=%b\nEnvironmentFile=-/absent\nEnvironmentFile=/etc/default/etcd" + startsEtcd,
		"EnvironmentFile=/etc/default/etcd\nExecStart=/opt/in-docker.sh",
		"EnvironmentFile=/etc/default/etcd\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd\"",
		startsEtcd + serverFlags + peerFlags,
	} {
		l := surveyInRounds(memberWith(map[string]string{etcdService: unit}))
		require.Empty(t, l.UnclearUnits(true), unit)
		require.Equal(t, "/ssl/peer.crt", l.Etcd.Unit.Args.Value("peer-cert-file"), unit)
		require.True(t, l.Exists("/ssl/peer.crt"), unit)
	}
}

func TestUnitsOfEtcdWithFewerCertificates(t *testing.T) {
	for _, unit := range []string{
		startsEtcd + serverFlags,
		startsEtcd + "-v3.5.9" + serverFlags,
		startsEtcd + serverFlags + " --listen-peer-urls=https://10.0.0.1:2380 --peer-auto-tls",
		"ExecStart=/bin/sh -c 'A=b exec /usr/bin/etcd --listen-client-urls=http://10.0.0.1:2379'",
		startsEtcd + " gateway start",
		"", // An empty unit is masked.
	} {
		require.Empty(t, surveyInRounds(memberWith(map[string]string{etcdService: unit})).UnclearUnits(true), unit)
	}
}

func TestUnitsOfEtcdThatAreUnclear(t *testing.T) {
	for unit, why := range map[string]string{
		"EnvironmentFile=-/etc/default/%b" + startsEtcd + serverFlags:      "/etc/default/%b has a specifier",
		"EnvironmentFile=/absent" + startsEtcd + serverFlags:               "/absent cannot be read",
		startsEtcd + serverFlags + " --peer-cert-file=/ssl/%b.crt":         "/ssl/%b.crt cannot be read",
		startsEtcd + serverFlags + " --peer-cert-file=peer.crt":            "no absolute path",
		startsEtcd + " --config-file=/absent.yaml":                         "/absent.yaml cannot be read",
		startsEtcd + serverFlags + " --listen-peer-urls=https://e1:2380":   "--peer-cert-file",
		"EnvironmentFile=-/absent" + startsEtcd:                            "--cert-file",
		"ExecStart=/opt/start.sh" + serverFlags:                            "it starts /opt/start.sh",
		"ExecStart=/bin/sh -c '. /etc/default/etcd; exec /usr/bin/etcd'":   "it starts /bin/sh",
		"ExecStart=/usr/bin/docker run --env-file /etc/default/etcd image": "it starts /usr/bin/docker",
	} {
		files := memberWith(map[string]string{etcdService: unit})
		unclear := surveyInRounds(files).UnclearUnits(true)
		require.Len(t, unclear, 1, unit)
		require.Equal(t, "etcd.service", unclear[0].Unit)
		require.Contains(t, unclear[0].Why, why)

		files["/etc/kubernetes/kubelet.conf"] = "x"
		require.Empty(t, surveyInRounds(files).UnclearUnits(false), "on a worker, nothing says that it is used: %s", unit)
		files["/etc/kubernetes/pki/etcd/server.crt"] = "x"
		require.Empty(t, surveyInRounds(files).UnclearUnits(true), "beside the etcd of kubeadm, it is left over: %s", unit)
	}

	template := surveyInRounds(memberWith(map[string]string{"/etc/systemd/system/etcd@.service": startsEtcd + serverFlags}))
	require.Equal(t, "etcd@.service", template.UnclearUnits(true)[0].Unit)
}

func TestUnitsOfAMaster(t *testing.T) {
	const dir = "/etc/systemd/system/"
	unclear := func(more map[string]string) (units []string) {
		files := memberWith(map[string]string{
			dir + "kube-apiserver.service": "ExecStart=/bin/kube-apiserver --tls-cert-file=/ssl/server.crt --etcd-servers=https://10.0.0.1:2379",
			dir + "kube-scheduler.service": "ExecStart=/bin/kube-scheduler --config=/scheduler.yaml",
			dir + "kubelet.service":        "ExecStart=/opt/kubelet.sh",
			etcdService:                    "EnvironmentFile=-/etc/default/%p" + startsEtcd,
			"/scheduler.yaml":              "kind: KubeSchedulerConfiguration",
			ConfigDir + "/kubelet.conf":    "x",
		})
		maps.Copy(files, more)
		l := surveyInRounds(files)
		require.Equal(t, "etcd.service", l.Etcd.Unit.Unit, "only the environment file has the address that the API server uses")
		for _, u := range l.UnclearUnits(false) {
			units = append(units, u.Unit)
		}
		return units
	}
	require.Empty(t, unclear(nil))
	require.Equal(t, []string{"kube-scheduler.service", "kubelet.service"}, unclear(map[string]string{
		dir + "kube-scheduler.service": "ExecStart=/opt/scheduler.sh",
		dir + "kubelet.service":        "EnvironmentFile=-/etc/%b\nExecStart=/bin/kubelet",
	}))
}

func TestHostNameInAUnitDoesNotNameTheNodeForCertain(t *testing.T) {
	l := surveyInRounds(memberWith(map[string]string{"/etc/systemd/system/kubelet.service": "ExecStart=/bin/kubelet --hostname-override=%H"}))
	require.Equal(t, "E1.example", l.Kubelet.Args.Value("hostname-override"))
	require.Zero(t, l.certainNodeName(), "the host may have been renamed while the kubelet runs")
}
