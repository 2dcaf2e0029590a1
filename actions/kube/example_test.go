package kube_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"

	"certbook/actions/kube"
)

// The command that renews a certificate depends on the version of kubeadm.
func ExampleRenewArgv() {
	for _, text := range []string{"v1.19.16", "v1.34.3"} {
		version, err := kube.ParseVersion(text)
		if err != nil {
			fmt.Println(err)
			return
		}
		argv, err := kube.RenewArgv(version, "apiserver", kube.RenewOptions{})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(strings.Join(argv, " "))
	}

	// Output:
	// kubeadm alpha certs renew apiserver
	// kubeadm certs renew apiserver
}

// A host's files show which certificates belong there, and where they are. Here a flag of
// kube-apiserver names another directory.
func ExampleSurvey() {
	manifest, err := os.ReadFile("testdata/manifests/kube-apiserver.yaml")
	if err != nil {
		fmt.Println(err)
		return
	}
	manifest = bytes.ReplaceAll(manifest, []byte("/etc/kubernetes/pki"), []byte("/data/pki"))
	layout := kube.Survey([]kube.File{{Path: "/etc/kubernetes/manifests/kube-apiserver.yaml", Data: manifest}})
	for _, c := range layout.Certs()[:4] {
		fmt.Println(c.Name, c.Path)
	}

	// Output:
	// apiserver /data/pki/apiserver.crt
	// apiserver-etcd-client /data/pki/apiserver-etcd-client.crt
	// apiserver-kubelet-client /data/pki/apiserver-kubelet-client.crt
	// front-proxy-client /data/pki/front-proxy-client.crt
}
