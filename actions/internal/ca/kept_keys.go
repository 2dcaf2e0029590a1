package ca

import (
	"context"
	"path"
	"strings"

	"certbook/engine"
)

// KeysDir has both keys of a rotation, on the hosts that have the one in use. No backup includes it.
const KeysDir = "/var/lib/certbook/rotation"

// KeptKey returns the path of a private key there.
func KeptKey(name, id string) string { return path.Join(KeysDir, name+"."+id+".key") }

// KeptKeys returns the IDs of a pair's keys in KeysDir.
func KeptKeys(ctx context.Context, p engine.Probe, name string) (ids []string, err error) {
	files, err := p.ReadFiles(ctx, KeptKey(name, "*"))
	for _, f := range files {
		ids = append(ids, strings.TrimSuffix(strings.TrimPrefix(path.Base(f.Path), name+"."), ".key"))
	}
	return ids, err
}
