package files

import (
	"context"
	"errors"
	"path"
	"strings"

	"certbook/actions/internal/model/refusal"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// This file has the refusals of copy-file that lint or a plan can give, before anything has changed.

// accountFiles say which users and groups a host has.
var accountFiles = []string{"/etc/passwd", "/etc/group"}

// ownerName matches USER or USER:GROUP, as a host accepts them.
var ownerName = lazy.Regexp(`^\w[\w.-]*(:\w[\w.-]*)?$`)

// alwaysHasKey reports whether kubeadm keeps a private key in a file.
func alwaysHasKey(file string) bool {
	name, isInConfigDir := strings.CutPrefix(path.Clean(file), kube.ConfigDir+"/")
	base, isKubeconfig := strings.CutSuffix(name, ".conf")
	_, isIssued := kube.IssuedConf(base)
	return isInConfigDir && (isKubeconfig && isIssued || path.Ext(name) == ".key")
}

func needsSecret(src string) error {
	return display.Errorf("%s contains a private key, a token or a password; to copy it to another machine, set secret: true, and keep a copy on the controller below certbook-exchange/", src)
}

// Refusal lets a plan check a copy between two machines, although its condition is not known yet.
func (a *CopyFile) Refusal(ctx context.Context, p engine.Probe) error {
	if a.From == a.To {
		return nil
	}
	_, err := a.Check(ctx, p)
	return err
}

// refuseSource marks an error about the source for a plan, unless it is marked already.
func (a *CopyFile) refuseSource(err error) error {
	var marked interface{ DependsOn() []string }
	if errors.As(err, &marked) {
		return err
	}
	certificate := strings.TrimSuffix(a.Src, ".key") + ".crt" // A renewal names only the certificate, and writes its key too.
	return refusal.Of(err, a.Src, certificate)
}

// checkOwner returns an error unless the host knows the user and the group of the argument owner.
func (a *CopyFile) checkOwner(ctx context.Context, p engine.Probe) error {
	if strings.Trim(a.Owner, "0123456789:") == "" {
		return nil
	}
	// find looks the names up as chown does, and changes nothing.
	user, group, hasGroup := strings.Cut(a.Owner, ":")
	argv := []string{"find", "/", "-prune", "-user", user}
	if hasGroup {
		argv = append(argv, "-group", group)
	}
	_, err := p.Query(ctx, engine.Command{Argv: argv})
	if exit, ok := errors.AsType[*engine.ExitError](err); ok && !exit.NotStarted {
		return display.Errorf("owner: this host has no user or group %q; add it first, or write its number", a.Owner)
	}
	return nil // Any other trouble shows again when the file is written.
}
