package host

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"strconv"

	"certbook/engine"
)

// userHost is a machine as one of its users, see engine.Host.ActAs.
//
// Users can stop programs that run with their rights, inspect them and use their open
// files. Such a program therefore inherits nothing from root: neither a shared shell
// nor a terminal, into which it could type. Its output is only as trustworthy as that
// user.
type userHost struct {
	*Host         // with the user's rights
	machine *Host // the machine itself
}

var _ engine.Host = (*userHost)(nil)

// ActAs implements engine.Host.
func (h *Host) ActAs(user string) engine.Host {
	if user == "" || user == "root" {
		return h
	}
	return &userHost{machine: h, Host: &Host{
		name: h.name, user: h.user, t: h.t, root: h.root, env: h.env, direct: h.direct, sudo: h.sudo, timeout: h.timeout, actAs: user,
	}}
}

// LookAs implements engine.Probe.
func (h *Host) LookAs(user string) engine.Probe { return h.ActAs(user) }

// asUser returns the argv that runs argv as a user, with only env in its environment.
func asUser(user string, argv, env []string) []string {
	w := append([]string{"env", "-i", "PATH=" + extraPath, "LC_ALL=C", "LANG=C"}, env...)
	w = append(w, "sh", "-c", userScript, "sh", user)
	return append(w, argv...)
}

// saveOld lets the machine itself save the old version of a user's file before it is
// replaced. new is the hash of the new content, "-" if the file is removed.
func (a *userHost) saveOld(ctx context.Context, file, save, new string) error {
	if save == "" {
		return nil
	}
	if err := checkPath(save); err != nil {
		return fmt.Errorf("save: %w", err)
	}
	file = path.Clean(file)
	found, err := a.ReadFiles(ctx, quotePattern(file))
	if err != nil {
		return err
	}
	old, sum, oldFile := []byte(nil), "-", engine.File{}
	if len(found) == 1 {
		oldFile = found[0]
		if old, err = a.ReadSecret(ctx, file); err != nil {
			return fmt.Errorf("read the old version: %w", err)
		}
		sum = hashOf(old)
	}
	_, err = a.machine.script(ctx, keepScript, contentOf(old), a.Path(path.Clean(save)), file, a.actAs, sum, new,
		strconv.Itoa(len(old)), fmt.Sprintf("%04o", oldFile.Mode.Perm()), fmt.Sprintf("%d:%d", oldFile.UID, oldFile.GID))
	if err != nil {
		return fmt.Errorf("save the old version: %w", err)
	}
	return nil
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// PublicKeys implements engine.Probe. If the machine itself does not need openssl,
// neither does the user: this process reads the files with the user's rights.
func (a *userHost) PublicKeys(ctx context.Context, paths ...string) (map[string][]byte, error) {
	if !a.direct {
		return a.Host.PublicKeys(ctx, paths...)
	}
	keys := make(map[string][]byte)
	for _, p := range paths {
		data, err := a.ReadSecret(ctx, p)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("public keys: %w", err)
		}
		if public := PublicKey(data); public != nil {
			keys[p] = public
		}
	}
	return keys, nil
}

// WriteFile implements engine.Host.
func (a *userHost) WriteFile(ctx context.Context, file string, data []byte, opt engine.FileOptions) error {
	if err := checkPath(file); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	if err := a.saveOld(ctx, file, opt.Save, hashOf(data)); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return a.Host.WriteFile(ctx, file, data, engine.FileOptions{Mode: opt.Mode})
}

// Upload implements engine.Host.
func (a *userHost) Upload(ctx context.Context, file string, data engine.Data, opt engine.FileOptions) error {
	if err := checkPath(file); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	if err := a.saveOld(ctx, file, opt.Save, data.SHA256); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	return a.Host.Upload(ctx, file, data, engine.FileOptions{Mode: opt.Mode})
}

// Install implements engine.Host.
func (a *userHost) Install(ctx context.Context, src, dst string, opt engine.FileOptions) error {
	data, err := a.machine.ReadSecret(ctx, src)
	if err != nil {
		return fmt.Errorf("install %s as %s: %w", src, dst, err)
	}
	return a.WriteFile(ctx, dst, data, opt)
}

// InstallAll implements engine.Host.
func (a *userHost) InstallAll(ctx context.Context, files []engine.Copy, opt engine.FileOptions) error {
	var errs []error
	for _, f := range files {
		errs = append(errs, a.Install(ctx, f.Src, f.Dst, opt))
	}
	return errors.Join(errs...)
}

// Remove implements engine.Host.
func (a *userHost) Remove(ctx context.Context, file, save string) error {
	err := a.saveOld(ctx, file, save, "-")
	if err != nil {
		return fmt.Errorf("remove %s: %w", file, err)
	}
	return a.Host.Remove(ctx, file, "")
}

// The following methods do not depend on the user.

// ActAs implements engine.Host.
func (a *userHost) ActAs(user string) engine.Host { return a.machine.ActAs(user) }

// LookAs implements engine.Probe.
func (a *userHost) LookAs(user string) engine.Probe { return a.machine.ActAs(user) }
