package examine

import (
	"path"

	"certbook/actions/internal/model/catalog"
	"certbook/actions/internal/model/codes"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// SharedFilesInTheWay reports each CA, sa.key or sa.pub in whose place is something that no run can overwrite. These
// files are otherwise judged by comparing the masters, which would advise a restoration that fails halfway.
func SharedFilesInTheWay(layout kube.Layout, found []kube.Found) (findings []engine.Finding) {
	accounts := path.Join(layout.CertificatesDir, catalog.Named(catalog.Accounts).File)
	shared := []kube.Found{}
	if !layout.Worker && !layout.EtcdOnly {
		shared = append(shared, kube.Found{Cert: kube.Cert{Name: catalog.Accounts, Path: accounts + ".pub", KeyPath: accounts + ".key"}})
	}
	for _, f := range found {
		if catalog.Named(f.Name).IsAuthority() {
			shared = append(shared, f)
		}
	}
	for _, f := range shared {
		if layout.Judge(f, kube.Unreadable, catalog.Site{}).Obstacle != catalog.InTheWay {
			continue
		}
		fix, _ := layout.Advice(f)
		file, _ := layout.File(f.Path)
		if file.Err == "" {
			file, _ = layout.File(f.KeyPath)
		}
		what := display.Message("%s cannot be read: %s", file.Path, file.Err)
		findings = append(findings, engine.Finding{Code: codes.CertificateUnreadable, What: what}.With(fix))
	}
	return findings
}
