package kube

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDetectRuntime(t *testing.T) {
	tests := map[string]struct {
		flags, config, instance, image string
		want                           Runtime
		err                            string
	}{
		"configuration":    {"", "unix:///run/containerd/containerd.sock", "", "", Runtime{Containerd, "unix:///run/containerd/containerd.sock", "containerRuntimeEndpoint"}, ""},
		"flag wins":        {"--container-runtime-endpoint=unix:///var/run/crio/crio.sock", "unix:///run/containerd/containerd.sock", "", "", Runtime{CRIO, "unix:///var/run/crio/crio.sock", "--container-runtime-endpoint"}, ""},
		"bare path":        {"--container-runtime=remote --container-runtime-endpoint /run/containerd/containerd.sock", "", "", "", Runtime{Containerd, "unix:///run/containerd/containerd.sock", "--container-runtime-endpoint"}, ""},
		"instance unread":  {"", "/run/crio.sock", "/run/containerd.sock", "", Runtime{CRIO, "unix:///run/crio.sock", "containerRuntimeEndpoint"}, ""},
		"only instance":    {"", "", "unix:///var/run/crio/crio.sock", "", Runtime{CRIO, "unix:///var/run/crio/crio.sock", "containerRuntimeEndpoint"}, ""},
		"cri-dockerd":      {"--container-runtime-endpoint=unix:///var/run/cri-dockerd.sock", "", "", "", Runtime{Docker, "unix:///var/run/cri-dockerd.sock", "--container-runtime-endpoint"}, ""},
		"its first socket": {"--container-runtime-endpoint=unix:///var/run/cri-docker.sock", "", "", "", Runtime{Docker, "unix:///var/run/cri-docker.sock", "--container-runtime-endpoint"}, ""},
		"dockershim":       {"--container-runtime-endpoint=unix:///var/run/dockershim.sock", "", "", "", Runtime{Docker, "", "--container-runtime-endpoint"}, ""},
		"docker flag":      {"--container-runtime=docker", "", "", "", Runtime{Docker, "", "--container-runtime"}, ""},
		"old, no endpoint": {"--network-plugin=cni", "", "", "v1.19.16", Runtime{Docker, "", "no endpoint before 1.24"}, ""},
		"old, no version":  {"--network-plugin=cni", "", "", "latest", Runtime{Docker, "", "--network-plugin"}, ""},
		"new, no endpoint": {"", "", "", "v1.24.0", Runtime{}, "have no endpoint; set containerRuntimeEndpoint"},
		"its default":      {"", "", "", "v1.27.0", Runtime{Containerd, "unix:///run/containerd/containerd.sock", "the default since 1.27"}, ""},
		"unknown":          {"", "", "", "latest", Runtime{}, "version is unknown"},
		"other":            {"--container-runtime-endpoint=unix:///run/isulad.sock", "", "", "", Runtime{OtherCRI, "unix:///run/isulad.sock", "--container-runtime-endpoint"}, ""},
		"not a socket":     {"--container-runtime-endpoint=tcp://1.2.3.4:5", "", "", "", Runtime{}, "not a unix socket"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.put("/var/lib/kubelet/config.yaml", []byte("containerRuntimeEndpoint: "+tt.config+"\n"))
			if tt.instance != "" {
				h.put("/var/lib/kubelet/instance-config.yaml", []byte("containerRuntimeEndpoint: "+tt.instance+"\n"))
			}
			h.put("/var/lib/kubelet/kubeadm-flags.env", []byte(`KUBELET_KUBEADM_ARGS="`+tt.flags+`"`))
			const api = "/etc/kubernetes/manifests/kube-apiserver.yaml"
			if tt.image != "" {
				h.put(api, []byte(strings.Replace(string(h.data(api)), "v1.34.3", tt.image, 1)))
			}
			got, err := DetectRuntime(Survey(h.files))
			if tt.err != "" {
				require.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, got)
		})
	}
}
