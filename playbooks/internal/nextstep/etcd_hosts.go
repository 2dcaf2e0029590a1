package nextstep

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/kube"
	"certbook/engine"
)

// A check does not log in to the hosts of a healthy external etcd. So the status only keeps such a host while it has a
// problem, and checks read it again for as long.

// HasProblemOn reports whether one of some hosts has a problem in the stored status of a report's cluster.
func (a Adviser) HasProblemOn(hosts []string, rep *engine.Report) bool {
	return len(a.hostsWithProblem(hosts, rep)) > 0
}

// etcdHostsToKeep returns the hosts of the group etcd that stay in the status even if a run has not read them.
// The masters report a server certificate from their handshakes, so no host has to stay for that.
func (a Adviser) etcdHostsToKeep(rep *engine.Report) (names []string) {
	for _, host := range a.hostsWithProblem(a.EtcdHosts, rep) {
		if !slices.ContainsFunc(host.Expiry.Certificates, isEndingServerCertificate) {
			names = append(names, host.Host)
		}
	}
	return names
}

func isEndingServerCertificate(c certs.Certificate) bool {
	return c.Name == "etcd-server" && (c.State == string(kube.Due) || c.State == string(kube.Expired))
}

// hostsWithProblem returns what the stored status has of those of some hosts that have a problem.
func (a Adviser) hostsWithProblem(names []string, rep *engine.Report) (hosts []overview.HostCheck) {
	if len(names) == 0 {
		return nil
	}
	known, _ := a.Recognize(rep, nil)
	for _, host := range known.Hosts {
		if slices.Contains(names, host.Host) && known.HasProblemOn(host.Host, time.Now()) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
