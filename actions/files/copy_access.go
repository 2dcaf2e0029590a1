package files

import (
	"bytes"
	"context"
	"io/fs"
	"path"

	"certbook/actions/internal/hostio/accounts"
	"certbook/actions/internal/hostio/inrun"
	"certbook/actions/internal/model/refusal"
	"certbook/engine"
	"certbook/schema/display"
)

// This file decides who can read a copy. A file keeps its mode, unless that would show a secret to other users.

// privateMode closes a file to everybody but its owner.
const privateMode fs.FileMode = 0o600

// chooseAccess gives a destination the mode that it must have, or returns an error if only the playbook can say that.
// have is nil if the file does not exist. isRewritten says whether it gets another content.
func (a *CopyFile) chooseAccess(ctx context.Context, p engine.Probe, src source, have *engine.File, isRewritten bool, d *destination) error {
	d.mode, _ = parseMode(a.Mode) // Validate has checked it.
	switch {
	case d.mode != 0:
		return nil
	case have == nil: // The default ACL of its directory must not open a new file.
		d.mode = privateMode
		return nil
	case a.Secret && have.Mode&accessOfOthers != 0:
		d.mode = privateMode
	}
	if !accounts.IsOpen(have.Mode) {
		return nil
	}
	if a.To == "host" && a.isKubeconfig(src) {
		if isClosed, err := closeInHome(ctx, p, have, d); isClosed || err != nil {
			return err
		}
	}
	if a.Secret {
		return nil
	}
	if isSecret, err := a.isSecret(ctx, p, src, isRewritten); !isSecret || err != nil {
		return err
	}
	if inrun.Of(p).MustGoOn() {
		d.mode = have.Mode.Perm() &^ accessOfOthers
		engine.Warn(ctx, display.Message("%s is closed to other users, because it gets a secret; check that its readers are in its group", d.path))
		return nil
	}
	leak := display.Errorf("dest: all users can read %s, which would have a private key, a token or a password; "+
		"add mode: 0600 to the step, or 0640 for the file's group, or %04o if it is no secret", d.path, have.Mode.Perm())
	return refusal.UntilEdited(leak)
}

// closeInHome closes a destination to other users if it is in a home directory.
func closeInHome(ctx context.Context, p engine.Probe, have *engine.File, d *destination) (isInHome bool, err error) {
	if d.user != "" {
		d.mode = privateMode
		return true, nil
	}
	closed, isInHome, err := accounts.CloseInHome(ctx, p, *have)
	if !isInHome {
		return false, err
	}
	d.mode = closed.Mode
	if d.owner == "" {
		d.owner = closed.Owner
	}
	return true, nil
}

// isKubeconfig reports whether the source is a kubeconfig with a user, or will be one after an earlier step of a plan.
func (a *CopyFile) isKubeconfig(src source) bool {
	isOfKubeadm := a.From == "host" && alwaysHasKey(a.Src) && path.Ext(a.Src) == ".conf"
	return a.Merge == "kubeconfig" || isOfKubeadm || len(usersIn(src.file.Data)) > 0
}

// isSecret reports whether the source has something that other users must not read.
//
// A password is only recognized by its name, which also fits the line "passwd: files" of nsswitch.conf.
// So it does not count if the step shows nothing new to anybody.
func (a *CopyFile) isSecret(ctx context.Context, p engine.Probe, src source, isRewritten bool) (bool, error) {
	switch looksSecret := a.anySecret(src.file); {
	case a.knownSecret(src.file), a.hasPrivateKey(src), looksSecret && a.isKubeconfig(src):
		return true, nil
	case !looksSecret || !isRewritten:
		return false, nil
	case a.From == "controller":
		return true, nil
	}
	isPublic, err := accounts.AllCanRead(ctx, p, *src.file)
	return !isPublic, err
}

// hasPrivateKey reports whether the source has a private key. A host leaves that out of a file without a trace.
func (a *CopyFile) hasPrivateKey(src source) bool {
	data := src.file.Data
	switch {
	case a.From == "controller":
		return bytes.Contains(data, []byte("PRIVATE KEY-----"))
	case src.isYetToBeMade():
		return alwaysHasKey(a.Src)
	}
	wasRead := src.file.Err == ""
	return wasRead && int64(len(data)) < src.file.Size && !bytes.Contains(data, []byte("REDACTED"))
}
