package cafiles

import (
	"context"
	"slices"

	"certbook/actions/internal/model/trust"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// NoteNewKeys notes in held whether the host still has both keys of each rotation. The one that does not sign on
// the host is only in pki.KeysDir. A host without a rotation is not asked anything.
func NoteNewKeys(ctx context.Context, p engine.Probe, held *trust.Held) error {
	for i, a := range held.Authorities {
		if a.Stage == "" || a.Pending {
			continue
		}
		keys, err := KeptKeys(ctx, p, a.Name)
		if err != nil {
			return err
		}
		if a.Private {
			keys = append(keys, a.Key)
		}
		held.Authorities[i].NoNewKey = !slices.ContainsFunc(keys, func(id string) bool { return id != a.Former })
		held.Authorities[i].NoOldKey = !slices.Contains(keys, a.Former)
	}
	return nil
}

// NoteMovedFiles notes in held the authorities whose files somebody has moved into another folder of the host. A host
// without a damaged authority is not asked anything.
func NoteMovedFiles(ctx context.Context, p engine.Probe, layout kube.Layout, held *trust.Held) error {
	for i, a := range held.Authorities {
		if a.Damage == "" || a.Private || a.Pending {
			continue
		}
		folder, err := movedFolder(ctx, p, layout, a.Name)
		if err != nil {
			return err
		}
		if folder != "" {
			held.Authorities[i].Moved = true
			held.Authorities[i].Damage += "; " + display.Message("a copy is in %s", folder)
		}
	}
	return nil
}
