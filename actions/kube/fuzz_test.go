package kube

import (
	"bytes"
	"path"
	"slices"
	"strings"
	"testing"

	"certbook/actions/kube/input"
	"certbook/actions/kube/kubetest"
)

// FuzzSurvey surveys arbitrary files of a host: a unit, an environment file, the kubelet's
// configuration and a manifest. Whatever their content, only absolute paths on one line are
// read next.
func FuzzSurvey(f *testing.F) {
	h := newHost(f)
	api := h.data("/etc/kubernetes/manifests/kube-apiserver.yaml")
	few := []File{{Path: "/etc/kubernetes/pki/ca.crt", Data: h.ca.PEM()}, {Path: "/etc/kubernetes/pki/ca.key"}}
	unit := []byte("[Service]\nEnvironment=\"KUBELET_KUBECONFIG_ARGS=--kubeconfig=/etc/kubernetes/kubelet.conf\"\nExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS \\\n  --cert-dir /k/pki\n")
	env := []byte(`KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///run/crio/crio.sock --hostname-override=M1"`)
	f.Add(unit, env, h.data("/var/lib/kubelet/config.yaml"), api)
	f.Add([]byte("--config=/c\x00d --pod-manifest-path '/m\n'"), []byte("A=--container-runtime=docker"), []byte("staticPodPath: \"/a\\nb\\0\"\ncontainerRuntimeEndpoint: /x y"),
		bytes.Replace(api, []byte("=/etc/kubernetes/pki/ca.crt"), []byte("=/a\n/ca.crt"), 1))
	f.Add([]byte(""), []byte("x=--cert-dir=/../.."), []byte("containerRuntimeEndpoint: unix://../x"), bytes.ReplaceAll(api, []byte("client-ca-file"), []byte("tls-sni-cert-key")))
	f.Fuzz(func(t *testing.T, unit, env, config, manifest []byte) {
		h := &host{files: slices.Clone(few)}
		h.put("/etc/systemd/system/kubelet.service.d/10.conf", unit)
		h.put("/var/lib/kubelet/kubeadm-flags.env", env)
		h.put("/var/lib/kubelet/config.yaml", config)
		h.put("/etc/kubernetes/manifests/kube-apiserver.yaml", manifest)
		l := Survey(h.files)
		if len(l.Kubelet.Args) > 3*maxWords {
			t.Fatalf("%d words", len(l.Kubelet.Args))
		}
		for _, p := range l.MorePatterns() {
			if !path.IsAbs(p) || path.Clean(p) != p || strings.ContainsAny(p, "\n\x00") {
				t.Fatalf("%q is read", p)
			}
		}
		for _, c := range l.Certs() {
			if c.Path != "" && path.IsAbs(c.Path) != (path.Clean("/"+c.Path) == c.Path) {
				t.Fatalf("%s lies at %q", c.Name, c.Path)
			}
		}
		if r, err := DetectRuntime(l); err == nil && r.Kind != Docker {
			kubetest.Argument(t, "endpoint", r.Endpoint)
			kubetest.Argument(t, "socket", r.Socket())
		}
		for _, m := range l.Pods.Manifests {
			kubetest.Argument(t, "component", m.Component)
		}
		found := Inventory(l, nil)
		for _, kubeadm := range []Version{{1, 19, 16, ""}, {1, 34, 4, ""}} {
			out, err := ClusterConfig(l, kubeadm, found, 0)
			if err != nil {
				continue
			}
			docs, err := input.ParseDocs(out, input.MaxDocs)
			if err != nil || len(docs) != 2 {
				t.Fatalf("%d documents, %v:\n%s", len(docs), err, out)
			}
			if dir := input.Text(docs[1], "certificatesDir"); dir != l.CertificatesDir {
				t.Fatalf("%q is written down as %q", l.CertificatesDir, dir)
			}
		}
	})
}

// FuzzParseQuorum parses arbitrary metrics: only members with a line are counted, and
// irrelevant lines do not matter.
func FuzzParseQuorum(f *testing.F) {
	f.Add([]byte("etcd_network_known_peers{Local=\"a\",Remote=\"b\"} 1\netcd_network_active_peers{} 1\netcd_server_has_leader 1\n"))
	f.Add([]byte("etcd_server_has_leader 1"))
	f.Add([]byte("# x\r\n\r\netcd_network_known_peers{ 1\n 1\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		q := ParseQuorum(data)
		lines := 1 + bytes.Count(data, []byte("\n"))
		if q.Members < 0 || q.Connected < 0 || q.Members+q.Connected > lines {
			t.Fatalf("%+v of %d lines", q, lines)
		}
		if q.HasLeader && q.Members > 1 && q.Connected == 0 && q.MayStop() {
			t.Fatalf("%+v may stop", q)
		}
		noise := bytes.ReplaceAll(data, []byte("\n"), []byte("\n# HELP x\nx 1\n"))
		if len(noise) < input.MaxFile && ParseQuorum(noise) != q {
			t.Fatalf("%+v became %+v", q, ParseQuorum(noise))
		}
	})
}

// FuzzParseVersion parses arbitrary versions. A formatted version must parse to the same
// value, and give a command or an error.
func FuzzParseVersion(f *testing.F) {
	for _, s := range []string{"v1.34.3", "1.19.16\n", "v1.32.0-rc.1", "v1.30.1+k3s1", "v1.2", "v01.002.3", "v9999.9999.9999", "v1.34.3 --config=/x"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		v, err := ParseVersion(s)
		if err != nil {
			if len(err.Error()) > 600 {
				t.Fatalf("an error of %d bytes", len(err.Error()))
			}
			return
		}
		kubetest.Argument(t, "version", v.String())
		again, err := ParseVersion(v.String())
		if err != nil || again != v || v.Compare(again) != 0 {
			t.Fatalf("%q is %v, then %v: %v", s, v, again, err)
		}
		argv, err := RenewArgv(v, "apiserver", RenewOptions{})
		if (err == nil) != (v.Supported() == nil) || err == nil && argv[0] != "kubeadm" {
			t.Fatalf("%v: %q, %v", v, argv, err)
		}
	})
}
