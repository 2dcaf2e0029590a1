package ca

import (
	"context"
	"path"
	"strings"

	"certbook/actions/internal/pki"
	"certbook/engine"
)

// KeptKeys returns the IDs of a pair's keys in pki.KeysDir.
func KeptKeys(ctx context.Context, p engine.Probe, name string) (ids []string, err error) {
	files, err := p.ReadFiles(ctx, pki.KeptKey(name, "*"))
	for _, f := range files {
		ids = append(ids, strings.TrimSuffix(strings.TrimPrefix(path.Base(f.Path), name+"."), ".key"))
	}
	return ids, err
}
