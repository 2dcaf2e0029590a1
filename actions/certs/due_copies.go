package certs

import (
	"cmp"
	"context"
	"crypto/x509"
	"slices"
	"time"

	"certbook/actions/kube"
	"certbook/actions/kube/catalog"
	"certbook/actions/kube/codes"
	"certbook/actions/kube/kubeconfig"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// This file judges the copies of admin.conf in home directories. They are not among the host's certificates, because
// the cluster works without them. So they are never urgent.

// DueCopy is a copy of admin.conf that has a finding.
type DueCopy struct {
	Path     string `expr:"path" doc:"the file" json:"path"`
	NotAfter string `expr:"not_after" doc:"when its certificate or its copy of the CA expires, RFC 3339, UTC" json:"not_after"`
}

// homeCopy is a kubeconfig with a certificate of this cluster's administrator.
type homeCopy struct {
	end        time.Time // when it stops working
	endsWithCA bool      // Its copy of the CA expires before its certificate does.
	isOlder    bool      // It has an older certificate or CA than the master.

	// outlastsOriginal is set if the certificate lasts much longer than that of admin.conf, so that an update would do harm.
	outlastsOriginal bool
}

// copyIn reports whether a file is a copy of admin.conf. That of another identity or cluster is none, and neither is a link to it.
func copyIn(file engine.File, found []kube.Found) (_ homeCopy, isCopy bool) {
	admin := kube.Find(found, catalog.AdminConf)
	config, err := kubeconfig.ParseKubeconfig(file.Data)
	if err != nil || admin.Leaf() == nil || realPath(file) == admin.Path {
		return homeCopy{}, false
	}
	ca := kube.Find(found, admin.CA)
	leaves := config.OfSameClient(admin.Leaf(), ca.Chain)
	if len(leaves) == 0 {
		return homeCopy{}, false
	}
	end := slices.MinFunc(leaves, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
	ahead := end.Sub(admin.Leaf().NotAfter) // A copy from another master may be a little ahead.
	copied := homeCopy{end: end, isOlder: ahead < 0, outlastsOriginal: ahead > defaultBefore}
	if old := olderCA(config, admin.Leaf(), ca.Leaf()); old != nil {
		copied.isOlder = true
		if old.NotAfter.Before(end) {
			copied.end, copied.endsWithCA = old.NotAfter, true
		}
	}
	return copied, true
}

func realPath(file engine.File) string { return cmp.Or(file.Target, file.Path) }

// judgeCopies adds to the outputs what it finds in the home directories of a master.
func (a *CheckExpiry) judgeCopies(ctx context.Context, p engine.Probe, host *reading, found []kube.Found, out *Expiry) (findings []engine.Finding, warnings []string) {
	files, now := host.kubeconfigsInHomes(), host.clock.Latest()
	out.Admins, warnings = a.findAdmins(ctx, p, host.userConfigs, found)
	updated := a.updatedFiles(files, host.userConfigs, out.Admins)
	for _, file := range files {
		copied, isCopy := copyIn(file, found)
		if copied.isOlder {
			out.StaleCopies = append(out.StaleCopies, file.Path)
		}
		isUpdated := slices.Contains(updated, realPath(file))
		if isCopy && !host.layout.Worker && a.reportsCopy(copied, isUpdated, now) {
			findings = append(findings, copied.finding(file.Path, isUpdated, now))
			out.DueCopies = append(out.DueCopies, DueCopy{Path: file.Path, NotAfter: timestamp(copied.end)})
		}
	}
	return findings, warnings
}

// reportsCopy reports whether a copy gets a finding. isUpdated says whether a renewal updates it.
func (a *CheckExpiry) reportsCopy(copied homeCopy, isUpdated bool, now time.Time) bool {
	isDue := copied.end.Before(now.Add(a.Before.Std()))
	isAbandoned := now.After(copied.end.Add(abandonedAfter))
	switch {
	case !isDue || isAbandoned:
		return false
	case isUpdated: // If admin.conf is just as old, the finding about that says it all.
		return a.Final && copied.isOlder
	case a.Users == nil: // The step does not know kubeconfig_users, but the copies of those users do not stay behind.
		return copied.isOlder
	}
	return true
}

// finding returns the finding about a copy that is due. That for another user's has no command, because a repair
// would run it, and so prolong the access of somebody who may have left.
func (c homeCopy) finding(file string, isUpdated bool, now time.Time) engine.Finding {
	f := engine.Finding{Code: codes.KubeconfigCopy, Subject: file, What: c.describe(file, now), OnlyDue: true}
	if isUpdated { // Finding.Renewal stays false, because summaries leave such findings to the rows of the certificates.
		return f.With(advice.Run(advice.Renew))
	}
	f.Cure = display.Message("if its owner should keep access to the cluster, add that user to kubeconfig_users; otherwise remove the copy")
	return f
}

func (c homeCopy) describe(file string, now time.Time) string {
	date, hasEnded := c.end.UTC().Format(time.DateOnly), c.end.Before(now)
	switch {
	case c.endsWithCA && hasEnded:
		return display.Message("%s has an older copy of the CA, which expired on %s", file, date)
	case c.endsWithCA:
		return display.Message("%s has an older copy of the CA, which expires on %s", file, date)
	case hasEnded:
		return display.Message("%s has a copy of admin.conf that expired on %s", file, date)
	}
	return display.Message("%s has a copy of admin.conf that expires on %s", file, date)
}

// adviseOnLeftCopies changes the advice about the copies that a renewal should have updated, because another one would not either.
func (s hostSteps) adviseOnLeftCopies(findings []engine.Finding) {
	for i, f := range findings {
		if s.canRenew && !s.isPostponed && isAboutUpdatedCopy(f) {
			findings[i] = f.With(advice.Manual(display.Message(
				"the renewal does not update it; make sure that its owner can write to it, or copy admin.conf again")))
		}
	}
}

func isAboutCopy(f engine.Finding) bool { return f.Code == codes.KubeconfigCopy }

// isAboutUpdatedCopy reports whether a finding is about a copy that a renewal updates.
func isAboutUpdatedCopy(f engine.Finding) bool {
	return isAboutCopy(f) && f.Advised().Runs(advice.Renew)
}
