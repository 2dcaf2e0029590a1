package certs

import (
	"slices"

	"certbook/engine"
)

// noteRenewalsByCommands finds the certificates that the commands of a run have renewed on a host. A command does not
// say that, so the first and the last check of the host are compared. The last one gets the differences as its evidence.
func noteRenewalsByCommands(steps []*engine.StepReport) {
	var checks []*engine.StepReport
	var declared []engine.Change
	hasRunCommand := false
	for _, step := range steps {
		if _, isCheck := step.Outputs.(Expiry); isCheck && !step.Discarded {
			checks = append(checks, step)
		}
		if step.Status == engine.StatusChanged {
			declared = slices.Concat(declared, step.Changes, step.Done)
			hasRunCommand = hasRunCommand || step.Object == "command"
		}
	}
	if len(checks) < 2 || !hasRunCommand {
		return
	}
	first, last := checks[0], checks[len(checks)-1]
	isDeclared := func(renewal engine.Change) bool {
		return slices.ContainsFunc(declared, func(c engine.Change) bool {
			return c.Subject == renewal.Subject || c.Path == renewal.Path
		})
	}
	last.Done = slices.DeleteFunc(renewalsBetween(first.Outputs.(Expiry), last.Outputs.(Expiry)), isDeclared)
}

// renewalsBetween returns a change for each certificate of kubeadm that expires later than it did.
func renewalsBetween(before, after Expiry) (renewals []engine.Change) {
	for _, now := range after.Certificates {
		i := slices.IndexFunc(before.Certificates, func(c Certificate) bool { return c.Name == now.Name })
		if now.Renewable && i >= 0 && now.NotAfter > before.Certificates[i].NotAfter {
			renewals = append(renewals, engine.Change{
				Subject: now.Name, Path: now.Path,
				From: before.Certificates[i].NotAfter, Before: before.Certificates[i].evidence(),
				To: now.NotAfter, After: now.evidence(),
			})
		}
	}
	return renewals
}

// evidence identifies a certificate with the keys of kube.Found.Evidence.
func (c Certificate) evidence() map[string]string {
	return map[string]string{"serial": c.Serial, "sha256": c.SHA256, "subject": c.Subject, "not_after": c.NotAfter}
}
