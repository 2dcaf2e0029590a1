package ca

import (
	"path"
	"slices"
	"strings"

	"certbook/actions/kube"
	"certbook/schema/display"
)

// signingFlags are the flags for the certificate of all signers, and of single ones.
var signingFlags = []string{"cluster-signing-cert-file", "cluster-signing-kubelet-client-cert-file", "cluster-signing-kubelet-serving-cert-file",
	"cluster-signing-kube-apiserver-client-cert-file", "cluster-signing-legacy-unknown-cert-file"}

// SignsWith reports whether a flag of kube-controller-manager names a file.
func SignsWith(layout kube.Layout, file string) bool {
	m, _ := layout.Pods.Component(kube.ControllerManager)
	return slices.ContainsFunc(signingFlags, func(flag string) bool { return path.Base(m.Args.Value(flag)) == path.Base(file) })
}

// obstacle says why the signer of a host cannot be given another file, or returns "".
func obstacle(layout kube.Layout, ca string) string {
	if m, _ := layout.Pods.Component(kube.ControllerManager); m.Unit != "" && SignsWith(layout, ca) {
		return display.Message("%s signs with %s, which must not have two certificates; copy that file to %s, name the copy in the unit's flags --cluster-signing-*, and run again", m.Unit, ca, SignerFile(ca))
	}
	return ""
}

// SignerFile returns the file from which kube-controller-manager takes its CA during a rotation.
func SignerFile(caFile string) string { return strings.TrimSuffix(caFile, ".crt") + "-signer.crt" }
