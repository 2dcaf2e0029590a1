package restart

import (
	"context"
	"path"
	"slices"
	"time"

	"certbook/actions/internal/hostio/age"
	"certbook/actions/internal/hostio/systemd"
	"certbook/actions/kube"
	"certbook/actions/kube/certificate"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// unreadFile returns the first file that has changed since the service has read it, or would in this plan.
func (a *RestartService) unreadFile(ctx context.Context, p engine.Probe, u systemd.Unit) (string, error) {
	last, err := a.lastLoading(ctx, p, u)
	if err != nil {
		return "", err
	}
	files, err := p.ReadFiles(ctx, a.Reads...)
	if err != nil {
		return "", err
	}
	for _, f := range files {
		if age.OfProcess(ctx, p, last.began, kube.File(f)) != age.Older {
			continue
		}
		if a.isKubelet() && isKubeletsOwnCertificate(ctx, p, f) {
			continue
		}
		return f.Path, nil
	}
	isPlain := func(pattern string) bool {
		return slices.ContainsFunc(files, func(f engine.File) bool { return f.Path == pattern && f.Err == "" })
	}
	for _, pattern := range a.Reads {
		if !isPlain(pattern) && getsNewFile(ctx, p, pattern) {
			return pattern, nil
		}
	}
	// A rollback may also remove a file, or turn a link to an older one. No date shows that.
	for _, pattern := range a.Reads {
		isPlainFile := slices.ContainsFunc(files, func(f engine.File) bool {
			return f.Path == pattern && f.Target == "" && !f.ModTime.IsZero()
		})
		if a.follows && !isPlainFile {
			return pattern, nil
		}
	}
	// Some services set the owner or the mode of their files while they start, so only later changes count.
	return a.movedFile(ctx, p, files, last.ended), nil
}

// movedFile returns the first file that was moved, copied or linked into place after a time, or "".
func (a *RestartService) movedFile(ctx context.Context, p engine.Probe, files []engine.File, since time.Time) string {
	files = slices.DeleteFunc(slices.Clone(files), func(f engine.File) bool {
		isDanglingLink := f.ModTime.IsZero()
		isUntouched := f.Target == "" && !f.ChangeTime.After(since)
		return isDanglingLink || isUntouched && a.isCertificateOfKubernetes(f)
	})
	if len(files) == 0 {
		return ""
	}
	entries, err := readPathEntries(ctx, p, files)
	if err != nil {
		engine.Warn(ctx, display.Message("reads: a file that was moved or linked into place may be missed: %v", err))
		return ""
	}
	for i, f := range files {
		isNew := func(e pathEntry) bool {
			counts := e.wasPutInPlace() || e.mayBeReplaced() && !a.isCertificateOfKubernetes(f)
			return counts && age.OfProcess(ctx, p, since, kube.File{ModTime: e.changed}) == age.Older
		}
		if !slices.ContainsFunc(entries[i], isNew) || a.isKubelet() && isKubeletsOwnCertificate(ctx, p, f) {
			continue
		}
		return f.Path
	}
	return ""
}

// isCertificateOfKubernetes reports whether a file is one that every renewal looks at. A mere chmod of such a file
// must not make a timer restart the kubelet or etcd.
func (a *RestartService) isCertificateOfKubernetes(f engine.File) bool {
	isCertificate := path.Base(f.Path) == "kubelet.conf" || path.Ext(f.Path) == ".crt" || path.Ext(f.Path) == ".pem"
	return isCertificate && a.isPartOfKubernetes()
}

// getsNewFile reports whether an earlier step of a plan would write into a directory that matches a pattern. That
// gives the directory a new date.
func getsNewFile(ctx context.Context, p engine.Probe, pattern string) bool {
	files, _ := p.ReadFiles(ctx, path.Join(pattern, "*")) // The directory may be too large to be read.
	return slices.ContainsFunc(files, func(f engine.File) bool { return f.Pending })
}

// isKubeletsOwnCertificate reports whether the kubelet has made the certificate in a file, and serves it. It writes
// that file just after its start, so the dates would call for a restart that changes nothing.
func isKubeletsOwnCertificate(ctx context.Context, p engine.Probe, f engine.File) bool {
	chain, err := certificate.ParseChain(f.Data)
	if err != nil || f.Pending || !kube.SelfMade(chain[0]) {
		return false
	}
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return false
	}
	served, err := node.ServedLeaf(ctx, p, layout.Kubelet.Address)
	return err == nil && served.Equal(chain[0])
}
