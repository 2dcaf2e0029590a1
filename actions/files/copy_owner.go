package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"certbook/actions/node"
	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// This file compares the owner and the mode of a copy with the arguments. find looks names up as chown does.

func isNumeric(owner string) bool { return strings.Trim(owner, "0123456789:") == "" }

// ownerOf returns the owner of a file in numbers, with its group if the wanted owner has one.
func ownerOf(f *engine.File, wanted string) string {
	if strings.Contains(wanted, ":") {
		return fmt.Sprintf("%d:%d", f.UID, f.GID)
	}
	return strconv.Itoa(f.UID)
}

// wrongOwner says that a file has another owner than one that is given in numbers, or returns "".
func wrongOwner(f *engine.File, wanted string) string {
	if wanted == "" || !isNumeric(wanted) || wanted == ownerOf(f, wanted) {
		return ""
	}
	return fmt.Sprintf("owned by %s, not %s", ownerOf(f, wanted), wanted)
}

// wrongAttributes says how the mode and the owner of a file are wrong. It asks the host for what reading the file does
// not tell, unless the step has just set that.
func (a *CopyFile) wrongAttributes(ctx context.Context, p engine.Probe, have *engine.File, d destination) (mismatch, error) {
	wrong := mismatch{mode: wrongMode(have.Mode, d.mode), owner: wrongOwner(have, d.owner)}
	if a.written[d.path] || have.Pending {
		return wrong, nil
	}
	passes := func(tests ...string) (bool, error) {
		argv := append([]string{"find", p.Path(cmp.Or(have.Target, have.Path)), "-prune"}, tests...)
		out, err := p.LookAs(d.user).Query(ctx, engine.Command{Argv: argv})
		if errors.As(err, new(*engine.ExitError)) { // The host does not know a name, which checkOwner reports.
			return false, nil
		}
		return len(out.Stdout) > 0, err
	}
	if !isNumeric(d.owner) {
		isOwned, err := passes(testsForOwner(d.owner)...)
		if err != nil {
			return wrong, err
		}
		if !isOwned {
			wrong.owner = fmt.Sprintf("owned by %s, not %s", ownerOf(have, d.owner), d.owner)
		}
	}
	isProgram := d.mode&0o111 != 0
	if isProgram && wrong.mode == "" {
		isPlain, err := passes("-perm", fmt.Sprintf("%o", d.mode))
		if err != nil {
			return wrong, err
		}
		if !isPlain {
			wrong.mode = display.Message("has a setuid, setgid or sticky bit")
		}
	}
	return wrong, nil
}

// testsForOwner returns the arguments with which find selects the files of USER or USER:GROUP.
func testsForOwner(owner string) []string {
	user, group, hasGroup := strings.Cut(owner, ":")
	if hasGroup {
		return []string{"-user", user, "-group", group}
	}
	return []string{"-user", user}
}

// checkOwner returns an error unless the host knows the user and the group of the argument owner.
func (a *CopyFile) checkOwner(ctx context.Context, p engine.Probe) error {
	if isNumeric(a.Owner) {
		return nil
	}
	_, err := p.Query(ctx, engine.Command{Argv: append([]string{"find", "/", "-prune"}, testsForOwner(a.Owner)...)})
	if exit, ok := errors.AsType[*engine.ExitError](err); ok && !exit.NotStarted {
		user, group, _ := strings.Cut(a.Owner, ":")
		if suggestion := cmp.Or(suggestAccount(ctx, p, usersFile, user), suggestAccount(ctx, p, groupsFile, group)); suggestion != "" {
			return display.Errorf("owner: this host has no user or group %q%s", a.Owner, suggestion)
		}
		return display.Errorf("owner: this host has no user or group %q; add it first, or write its number", a.Owner)
	}
	return nil // Any other trouble shows again when the file is written.
}

// suggestAccount returns the end of a message about a user or group that one of the accountFiles lacks, or "".
func suggestAccount(ctx context.Context, p engine.Probe, file, name string) string {
	accounts, _ := node.ReadFile(ctx, p, file) // Without the file, nothing is suggested.
	if accounts == nil || name == "" {
		return ""
	}
	var names []string
	for line := range strings.Lines(string(accounts.Data)) {
		account, _, _ := strings.Cut(line, ":")
		names = append(names, account)
	}
	if slices.Contains(names, name) {
		return ""
	}
	return schema.Suggest(name, names)
}
