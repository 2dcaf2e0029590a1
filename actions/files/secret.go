package files

import (
	"bytes"
	"os"
	"time"

	"certbook/actions/controller"
	"certbook/engine"
	"certbook/schema"
)

// withhold replaces the hashes in a change if a secret could be guessed by them. A saved plan then
// knows a file by its time, and a text by what is not secret in it. Nobody guesses the key in a
// kubeconfig.
func (a *CopyFile) withhold(change *engine.Change, src source, have *engine.File) {
	if a.Merge != "" || !a.Secret && !a.anySecret(src.file) && !a.anySecret(have) {
		return
	}
	a.workspace.Withhold(change.Path)
	if have != nil {
		change.Before = modified(have.ModTime)
	}
	switch {
	case change.After == nil, !a.Secret && !a.anySecret(src.file):
	case a.text != nil:
		change.After = map[string]string{"sha256": engine.Withheld, "without_secrets": controller.HashOf([]byte(a.shown(src.file.Data)))}
	default:
		change.After = modified(src.file.ModTime)
		if info, err := os.Stat(a.Src); a.From == "controller" && err == nil {
			change.After = modified(info.ModTime())
		}
	}
	if have != nil && a.knownSecret(src.file) {
		change.Content = nil // the old text has the previous secret, which is not known
	}
}

func modified(at time.Time) map[string]string {
	return map[string]string{"sha256": engine.Withheld, "modified": at.UTC().Format(time.RFC3339Nano)}
}

// knownSecret reports whether a file contains the value of a secret variable.
func (a *CopyFile) knownSecret(f *engine.File) bool {
	text := string(f.Data)
	return a.workspace.Mask(text) != text
}

// anySecret also counts what looks like a secret, which a host has removed already. f may be nil.
func (a *CopyFile) anySecret(f *engine.File) bool {
	return f != nil && (bytes.Contains(f.Data, []byte("REDACTED")) || a.knownSecret(f) || controller.HasSecret(f.Data, controller.HashOf(f.Data)))
}

// shown returns a text without both kinds of secrets.
func (a *CopyFile) shown(data []byte) string {
	text, _ := schema.Scrub("", a.workspace.Mask(string(data)))
	return text
}
