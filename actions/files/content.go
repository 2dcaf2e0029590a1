package files

import (
	"context"
	"unicode/utf8"

	"certbook/engine"
)

// maxContent is the size in bytes up to which the content of a file is compared in a plan.
const maxContent = 64 << 10

// compare adds to a change how the content of the file changes, as far as this is known: as a
// hash, and as text without secrets. Not all secrets can be recognized, as in ~/.pgpass, and the
// plan may be shown to people who cannot read the file. So except for kubeconfigs there is a text
// only if the mode allows everybody to read the file. have is nil if there is no file yet.
func (a *CopyFile) compare(ctx context.Context, p engine.Probe, change *engine.Change, src source, have *engine.File, d destination) {
	defer a.withhold(change, src, have)
	if src.file.Pending {
		return // an earlier step writes it first
	}
	var before, after []byte
	if have != nil {
		before = have.Data
		if hash, err := hashOn(ctx, p.LookAs(d.user), have); err == nil {
			change.Before = map[string]string{"sha256": hash}
		}
	}
	if src.hash != "" {
		change.After = map[string]string{"sha256": src.hash}
	}
	after = src.file.Data
	if a.Merge == "kubeconfig" && have != nil {
		merged, err := a.merge(ctx, p, have.Data, src.file.Data)
		if err != nil {
			return
		}
		after = merged
	}
	if a.Merge == "" && (!public(src.file) || have != nil && !public(have)) {
		return
	}
	if src.file.Size > engine.MaxFileSize || have != nil && have.Size > engine.MaxFileSize { // it was not read
		return
	}
	if len(before) > maxContent || len(after) > maxContent || !utf8.Valid(before) || !utf8.Valid(after) {
		return
	}
	change.Content = &engine.Content{Old: string(before), New: a.shown(after)} // a file of the controller has its secrets
}

// public reports whether a file's mode allows everybody to read it.
func public(f *engine.File) bool { return f.Mode&0o004 != 0 }
