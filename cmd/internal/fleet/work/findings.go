package work

import (
	"slices"

	"certbook/actions/certs"
	"certbook/actions/certs/overview"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// mainFinding returns the problem to report among those that a renewal does not fix, or "". A problem that
// the rollout of another playbook fixes comes first; fix then has that playbook and its flags.
func mainFinding(found overview.Overview) (problem string, fix []string) {
	for _, h := range found.Hosts {
		for _, f := range h.Findings {
			if f.Renewal {
				continue
			}
			text := display.Message("%s: %s", h.Host, f.What)
			if fix := rolloutFor(f.Advised()); fix != nil {
				return text, fix
			}
			if problem == "" {
				problem = text
			}
		}
	}
	return problem, nil
}

// plainAssignment matches the variables that a rollout takes over from advice, which may come from a host.
var plainAssignment = lazy.Regexp(`^[\w.,=\[\]-]+$`)

// rolloutFor translates the advice for one cluster into the arguments of 'certbook fleet run' that follow the
// fleet's file. It returns nil if a rollout cannot do what the advice says.
func rolloutFor(a advice.Advice) []string {
	isForSomeHosts := a.Masters != "" || a.Limit != ""
	if a.Verb != advice.VerbRun || a.Text != "" || isForSomeHosts {
		return nil
	}
	for _, assignment := range a.Set.List() {
		if !plainAssignment().MatchString(assignment) {
			return nil
		}
	}
	return advice.Run(a.Playbook, a.Set.List()...).Arguments()[1:]
}

// renewalIsDue reports whether a host has a certificate that is due, and that the playbook renew replaces.
// That playbook does not extend a CA, and does not renew the certificates of an etcd under systemd.
func renewalIsDue(h overview.HostCheck) bool {
	if h.Expiry == nil {
		return false
	}
	systemdEtcd := slices.ContainsFunc(h.Findings, func(f engine.Finding) bool { return f.Advised().Runs(advice.SystemdEtcd) })
	return slices.ContainsFunc(h.Expiry.Certificates, func(c certs.Certificate) bool {
		switch {
		case c.State != string(kube.Due), c.IsCA, c.RenewedBy == "":
			return false
		case systemdEtcd && c.CA == "etcd-ca":
			return false
		case c.RenewedBy == kube.ByIssuer:
			return c.External // A run writes the request for the external CA.
		}
		return true
	})
}
