package nextstep

import (
	"slices"
	"time"

	"certbook/actions/certs"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/playbooks/status"
	"certbook/playbooks/status/overview"
	"certbook/schema"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// A kubelet generates kubelet.crt when its node joins, and never renews it. Most nodes join on the same day, so if that
// certificate was due on a master, it probably is on the workers, to which a renewal does not connect.

const kubeletServer = "kubelet-server"

// WarnOfWorkers adds a warning to a run or a plan that replaces a due kubelet.crt on a master, unless all workers were
// checked by it or are known to have time left. workers are those of the inventory.
func (a Adviser) WarnOfWorkers(rep *engine.Report, workers []string) {
	hosts := overview.New(rep, rep.Run.Started).Hosts
	i := slices.IndexFunc(hosts, func(h overview.HostCheck) bool {
		return h.Expiry != nil && !slices.Contains(workers, h.Host) && replacesDueKubelet(rep.Steps[h.Host])
	})
	if i < 0 || rep.Outcome != engine.OutcomeOK {
		return
	}
	master := hosts[i]
	notDue := a.workersWithTimeLeft(*master.Expiry, rep.Run.Started)
	unknown := slices.DeleteFunc(slices.Clone(workers), func(name string) bool { return rep.Hosts[name] != nil || slices.Contains(notDue, name) })
	clusterHasMoreWorkers := master.Cluster.Workers > max(len(workers), len(notDue)) // Neither the inventory nor the status has them.

	warning := engine.Finding{Code: "workers-not-checked", Warning: true, OnlyDue: true}
	switch {
	case len(unknown) > 0 && rep.Run.Plan:
		warning.What = display.Message("kubelet.crt is due here, and probably on the workers too, which this run does not renew: %s", display.Names(unknown, 8))
	case len(unknown) > 0:
		warning.What = display.Message("kubelet.crt was due here, and probably is on the workers too, which this run did not check: %s", display.Names(unknown, 8))
	case clusterHasMoreWorkers && rep.Run.Plan:
		warning.What = display.Message("kubelet.crt is due here, and probably on the workers too, which this run does not renew; " +
			"name them in an inventory file, or as in -i m1,w1 --masters m1 --workers w1")
	case clusterHasMoreWorkers:
		warning.What = display.Message("kubelet.crt was due here, and probably is on workers that this run was not given; " +
			"name them in an inventory file, or as in -i m1,w1 --masters m1 --workers w1")
	default:
		return
	}
	renewal := a.typedScope(*a.Origin.Invocation).Complete(advice.Run(advice.Kubelets))
	rep.Hosts[master.Host].Findings = append(slices.Clip(master.Findings), warning.With(renewal))
}

// replacesDueKubelet reports whether a kubelet regenerates its serving certificate because of that one's age.
// A kubelet with serverTLSBootstrap or tlsCertFile never does.
func replacesDueKubelet(steps []*engine.StepReport) bool {
	isOld := func(c certs.Certificate) bool {
		return c.Name == kubeletServer && (c.Due || c.State == string(kube.Expired))
	}
	wasOld := false // An earlier step than the renewal has checked the certificate.
	for _, step := range steps {
		expiry, _ := step.Outputs.(certs.Expiry) // The other steps have no certificates.
		wasOld = wasOld || slices.ContainsFunc(expiry.Certificates, isOld)
		changes := step.Status == engine.StatusChanged || step.Status == engine.StatusPlanned
		if wasOld && step.Role == engine.RoleRenewsKubelet && changes {
			return true
		}
	}
	return false
}

// workersWithTimeLeft returns the workers in a master's cluster whose serving certificate is not due, according to the status.
func (a Adviser) workersWithTimeLeft(master certs.Expiry, now time.Time) (names []string) {
	dueWithin, _ := schema.ParseDuration(master.DueWithin) // A check has written it.
	hasTimeLeft := func(c certs.Certificate) bool {
		end, _ := time.Parse(time.RFC3339, c.NotAfter) // It is zero for a damaged file.
		return c.Name == kubeletServer && end.After(now.Add(dueWithin.Std()))
	}
	hasSameCAs := func(h overview.HostCheck) bool { return h.Expiry != nil && h.Expiry.CAs == master.CAs }
	clusters, _ := status.In(string(a.Runs)).All() // Without a record, the workers are unknown.
	for _, cluster := range clusters {
		if !slices.ContainsFunc(cluster.Hosts, hasSameCAs) {
			continue
		}
		for _, h := range cluster.Hosts {
			if isWorker(h) && slices.ContainsFunc(h.Expiry.Certificates, hasTimeLeft) {
				names = append(names, h.Host)
			}
		}
	}
	return names
}

// isWorker reports whether a host was read, and lacks the fingerprint of CAs that only a master has.
func isWorker(h overview.HostCheck) bool { return h.Expiry != nil && h.Expiry.CAs == "" }
