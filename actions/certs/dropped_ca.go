package certs

import (
	"slices"

	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/kube/kubeconfig"
	"certbook/actions/kube/pki"
	"certbook/engine"
	"certbook/schema/display"
)

// warnOfDroppedCAs names the kubeconfigs that trust both CAs of a rotation which is over. A rotation only updates the
// copies of admin.conf that belong to administrators.
func warnOfDroppedCAs(files []engine.File, ca kube.Found) (warnings []string) {
	present := pki.ParseBundle(certificate.EncodeChain(ca.Chain))
	isPresent := func(m pki.Member) bool { return present.Index(m.ID) >= 0 }
	isDropped := func(m pki.Member) bool { return m.Cert != nil && present.HasDropped(m.Cert) }
	for _, file := range files {
		config, _ := kubeconfig.ParseKubeconfig(file.Data) // A damaged one has no clusters.
		for _, cluster := range config.Clusters {
			trusted := pki.ParseBundle(cluster.CAData)
			if !slices.ContainsFunc(trusted, isPresent) || !slices.ContainsFunc(trusted, isDropped) {
				continue
			}
			replace := engine.Command{Argv: []string{
				"kubectl", "--kubeconfig", file.Path, "config", "set-cluster", cluster.Name, "--certificate-authority", ca.Path, "--embed-certs",
			}}
			warnings = append(warnings, display.Message("%s still trusts the CA that a rotation has dropped; to trust only %s, run on the host: %s",
				file.Path, ca.Path, display.Command(replace.Line())))
		}
	}
	return warnings
}
