package restart

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/lookup"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema/display"
)

// optionalFilesOfKubelet are those that a kubelet has or lacks, depending on its configuration.
var optionalFilesOfKubelet = []string{
	kube.ConfigDir + "/kubelet.conf",
	"/var/lib/kubelet/pki/kubelet.crt",
	"/var/lib/kubelet/pki/kubelet-client-current.pem",
	"/var/lib/kubelet/pki/kubelet-server-current.pem",
}

// warnOfReads names the entries of reads through which the step would miss a changed file.
func (a *RestartService) warnOfReads(ctx context.Context, p engine.Probe) (warnings []string, err error) {
	for _, pattern := range a.Reads {
		matches := func(file string) bool { ok, _ := path.Match(pattern, file); return ok }
		if a.isKubelet() && slices.ContainsFunc(optionalFilesOfKubelet, matches) {
			continue
		}
		files, err := p.ReadFiles(ctx, pattern, path.Clean(pattern)+"/") // The second one matches only a directory.
		if err != nil {
			return nil, fmt.Errorf("reads: %w", err)
		}
		if len(files) == 0 && !getsNewFile(ctx, p, pattern) {
			warnings = append(warnings, lookup.NoMatch(ctx, p, "reads", pattern))
		}
		for _, f := range files {
			if strings.HasSuffix(f.Path, "/") && !a.readsIn(path.Clean(f.Path)) {
				warnings = append(warnings, display.Message("reads: %s is a directory, so an edit of a file in it may cause no restart; add %s",
					path.Clean(f.Path), f.Path+"*"))
			}
		}
	}
	return warnings, nil
}

// readsIn reports whether reads has an entry for files in a directory.
func (a *RestartService) readsIn(dir string) bool {
	return slices.ContainsFunc(a.Reads, func(pattern string) bool {
		matches, _ := path.Match(path.Dir(path.Clean(pattern)), dir)
		return matches
	})
}

// warnOfHealth says that a service which needs no restart fails its health_url.
func (a *RestartService) warnOfHealth(ctx context.Context, p engine.Probe) []string {
	if a.HealthURL == "" {
		return nil
	}
	if problem := node.HealthProblem(ctx, p, nil, a.HealthURL); problem != "" {
		return []string{display.Message("health_url: %s needs no restart, but is not healthy: %s", a.Name, problem)}
	}
	return nil
}
