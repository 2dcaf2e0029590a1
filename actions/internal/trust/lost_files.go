package trust

import (
	"context"

	"certbook/actions/internal/ca"
	"certbook/actions/internal/codes"
	"certbook/actions/internal/pki"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/advice"
	"certbook/schema/display"
)

// NoteMovedFiles finds the authorities whose files somebody has moved into another folder of the host. A host
// without a damaged authority is not asked anything.
func (h *Held) NoteMovedFiles(ctx context.Context, p engine.Probe, layout kube.Layout) error {
	for i, a := range h.Authorities {
		if a.Damage == "" || a.Private || a.Pending {
			continue
		}
		folder, err := ca.FindMoved(ctx, p, layout, a.Name)
		if err != nil {
			return err
		}
		if folder != "" {
			h.Authorities[i].Moved = true
			h.Authorities[i].Damage += "; " + display.Message("a copy is in %s", folder)
		}
	}
	return nil
}

// BundledSigner reports a kube-controller-manager that is to sign with a file of several certificates, as after a
// rotation by hand. It does not start then. The other certificates may still be needed, so the fix leaves them
// trusted, and gives kube-controller-manager a file of its own.
func BundledSigner(layout kube.Layout, found []kube.Found) []engine.Finding {
	authority := kube.Find(found, pki.ClusterCA)
	manager, _ := layout.Pods.Component(kube.ControllerManager)
	manifest, _ := layout.File(manager.Path)
	file, _ := layout.File(authority.Path)
	bundle := pki.ParseBundle(file.Data)
	if file.Pending || manifest.Pending || !ca.SignsWithBundle(layout, authority.Path, bundle) {
		return nil
	}
	fix := restore("", pki.ClusterCA)
	switch {
	case manager.Unit != "":
		fix = advice.Manual(display.Message("save the certificate that belongs to %s as %s, name that file in the flags --cluster-signing-* "+
			"of %s, and restart it", authority.KeyPath, ca.SignerFile(authority.Path), manager.Unit))
	case recordedOrder(layout, pki.ClusterCA).GoesBack(bundle):
		fix = pki.RotateCommand(pki.StageBack, pki.ClusterCA)
	case bundle.Stage() != "":
		fix = pki.RotateCommand(bundle.Stage(), pki.ClusterCA)
	}
	what := display.Message("%s has %d certificates, and kube-controller-manager does not start unless the file "+
		"with which it signs has only one", authority.Path, len(bundle))
	return []engine.Finding{engine.Finding{Code: codes.CADamaged, What: what}.With(fix)}
}
