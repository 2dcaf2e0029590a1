package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/internal/hostio/record"
	"certbook/actions/node"
	"certbook/actions/replaced"
	"certbook/actions/restart"
	"certbook/engine"
)

// RepairRun cleans up after an interrupted run.
type RepairRun struct {
	Run string `yaml:"run" required:"true" examples:"[20261124T080000Z-0a1b2c]" doc:"id of the run"`

	repaired bool
}

// RepairRunSpec describes the action repair-run.
func RepairRunSpec() engine.Spec {
	return engine.Spec{
		New:     func(engine.Workspace) engine.Action { return &RepairRun{} },
		Effect:  engine.Prepares,
		Verb:    "clean up",
		Object:  "file",
		Scope:   engine.ScopeAnyHostAsRoot,
		Summary: "clean up after an interrupted run",
		Doc: `After a crash of the controller, a lost connection or a power failure of the
host, this repairs what no other step would: it moves manifests back to their
directory; it restores the old versions of files that must be replaced together if
only some of them were (such as a key without its certificate); it gives hard
links the content of their replaced files; and it removes temporary directories,
which contain private keys, and partially written files.

certbook resume does this first, and then continues the run.`,
		Example: `- id: repair
  action: repair-run
  with: {run: 20261124T041500Z-0a1b2c}`,

		Outdates: true,
	}
}

var (
	_ engine.Applier   = (*RepairRun)(nil)
	_ engine.Validator = (*RepairRun)(nil)
)

// Validate implements engine.Validator.
func (a *RepairRun) Validate() error { return engine.ValidRun(a.Run) }

// Check implements engine.Action.
func (a *RepairRun) Check(ctx context.Context, p engine.Probe) (engine.Result, error) {
	left, err := findLeftovers(ctx, p, a.Run, !a.repaired)
	if err != nil {
		return engine.Result{}, err
	}
	return engine.Result{Changes: left.changes()}, nil
}

// Apply implements engine.Applier.
func (a *RepairRun) Apply(ctx context.Context, h engine.Host) error {
	left, err := findLeftovers(ctx, h, a.Run, true)
	if err != nil {
		return err
	}
	a.repaired = true
	return left.repair(ctx, h)
}

// leftovers is what an interrupted run has left on a host.
type leftovers struct {
	run    string
	parked []string        // manifests
	torn   []replaced.File // files of batches that were only partially replaced
	trash  []litter        // scratch directories and partially written files
}

// litter is a file or directory to remove with the rights of a user; "" is root.
type litter struct{ user, path string }

// maxInHome is more than a run leaves in a home directory. Its owner could create any number
// of such files to fill a plan.
const maxInHome = 8

// findTrash searches directories for what a run has left there, with the rights of a user.
func findTrash(ctx context.Context, p engine.Probe, user, scratch string, dirs []string) ([]litter, error) {
	args := []string{p.Path(scratch)}
	slices.Sort(dirs)
	for _, d := range slices.Compact(dirs) {
		args = append(args, p.Path(d))
	}
	out, err := p.LookAs(user).Query(ctx, engine.Script("look for files left by the run", trashScript, args...))
	var list []litter
	for name := range strings.SplitSeq(string(out.Stdout), "\x00") {
		if name != "" && (user == "" || len(list) < maxInHome) {
			list = append(list, litter{user, name})
		}
	}
	return list, err
}

// writtenDirs are the directories in which Certbook replaces files.
var writtenDirs = []string{"/etc/kubernetes", "/etc/kubernetes/manifests", "/var/lib/kubelet/pki", "/var/lib/certbook/requests"}

// findLeftovers searches home directories only if withHomes is set: files that reappear
// there after the repair are no failure.
func findLeftovers(ctx context.Context, p engine.Probe, run string, withHomes bool) (leftovers, error) {
	l := leftovers{run: run}
	parked, err := p.ReadFiles(ctx, path.Join(engine.ParkedDir, run, "*"))
	if err != nil {
		return l, err
	}
	for _, f := range parked {
		home, err := originalPath(f.Path)
		if err == nil {
			current, err := node.ReadFile(ctx, p, home)
			if err != nil {
				return l, err
			}
			if current != nil { // somebody has restored it, perhaps a newer one
				continue
			}
		}
		l.parked = append(l.parked, f.Path)
	}
	files, err := replaced.Read(ctx, p, run)
	if err != nil {
		return l, err
	}
	if l.torn, err = tornAndRestorable(ctx, p, files); err != nil {
		return l, err
	}
	layout, err := node.Survey(ctx, p)
	if err != nil {
		return l, err
	}
	dirs := append(slices.Clone(writtenDirs), layout.CertificatesDir, path.Join(layout.CertificatesDir, "etcd"), layout.ManifestsDir)
	homes := map[string][]string{}
	for _, f := range files {
		if f.User == "" {
			dirs = append(dirs, path.Dir(f.Path))
		} else if withHomes {
			homes[f.User] = append(homes[f.User], path.Dir(f.Path))
		}
	}
	if l.trash, err = findTrash(ctx, p, "", path.Join(engine.ScratchDir, run), dirs); err != nil {
		return l, err
	}
	for _, user := range slices.Sorted(maps.Keys(homes)) {
		// Ignore errors: home directories belong to their users.
		_ = replaced.InHome(ctx, user, func(ctx context.Context) error {
			more, err := findTrash(ctx, p, user, "/nonexistent", homes[user])
			l.trash = append(l.trash, more...)
			return err
		})
	}
	return l, ctx.Err()
}

// tornAndRestorable is torn without the files that a rollback has to leave, such as an open certificate and its key.
// A batch looks partially replaced after a rollback has restored all but those.
func tornAndRestorable(ctx context.Context, p engine.Probe, files []replaced.File) ([]replaced.File, error) {
	list := torn(files)
	if len(list) == 0 {
		return nil, nil
	}
	var histories []record.History
	for _, f := range files {
		if f.User == "" {
			histories = append(histories, *f.History)
		}
	}
	review, err := record.NewReview(ctx, p, histories, record.ObjectToConflict)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list, func(f replaced.File) bool { return f.User == "" && review.Stays(*f.History) }), nil
}

// torn returns the files of batches that were only partially replaced. A file that somebody has changed since
// is not among them: its old version may be of a CA that a rotation has dropped meanwhile.
func torn(files []replaced.File) []replaced.File {
	var list []replaced.File
	for _, f := range files {
		if !hasLastVersion(f) && f.Now != f.Last.Old {
			continue
		}
		found := [2]bool{}
		for _, other := range files {
			if other.Last.Time.Equal(f.Last.Time) && other.Last.Old != other.New {
				found[0] = found[0] || hasLastVersion(other)
				found[1] = found[1] || other.Now == other.Last.Old
			}
		}
		if found[0] && found[1] {
			list = append(list, f)
		}
	}
	return list
}

// hasLastVersion reports whether a file has the content that its last batch has given it.
func hasLastVersion(f replaced.File) bool {
	return f.Now == f.New || f.New == replaced.Regenerated && f.Now != f.Last.Old
}

func (l leftovers) changes() []engine.Change {
	var list []engine.Change
	for _, p := range l.parked {
		list = append(list, engine.Change{Subject: p, From: "moved out by run " + l.run, To: "moved back"})
	}
	for _, f := range l.torn {
		if f.Now != f.Last.Old {
			list = append(list, engine.Change{Subject: f.Path, Path: f.Path, From: "replaced without its counterpart", To: "restored"})
		}
	}
	for _, t := range l.trash {
		list = append(list, engine.Change{Subject: t.path, From: "left behind", To: "removed"})
	}
	return list
}

// repair restores or removes all leftovers.
func (l leftovers) repair(ctx context.Context, h engine.Host) error {
	var errs []error
	for _, p := range l.parked {
		home, err := originalPath(p)
		if err == nil {
			err = restart.MoveBack(ctx, h, p, home)
		}
		errs = append(errs, err)
	}
	var files []engine.Copy
	for _, f := range l.torn {
		switch {
		case f.Now == f.Last.Old:
		case f.Last.Old == "-":
			errs = append(errs, h.Remove(ctx, f.Path, ""))
		default:
			files = append(files, engine.Copy{Src: f.Last.Saved, Dst: f.Path})
		}
	}
	errs = append(errs, h.InstallAll(ctx, files, engine.FileOptions{}))
	trash := map[string][]string{}
	for _, t := range l.trash {
		trash[t.user] = append(trash[t.user], t.path)
	}
	if err := issue.FinishHardLinks(ctx, h, trash[""]); err != nil {
		return errors.Join(append(errs, err)...) // The leftovers stay, since the next attempt finds the links through them.
	}
	for user, names := range trash {
		remove := func(ctx context.Context) error {
			_, err := h.ActAs(user).Exec(ctx, engine.Command{Argv: append([]string{"rm", "-rf", "--"}, names...)})
			return err
		}
		if user == "" {
			errs = append(errs, remove(ctx))
		} else {
			_ = replaced.InHome(ctx, user, remove) // ignore errors here, too
		}
	}
	return errors.Join(errs...)
}

// originalPath returns the original path of a parked manifest, which its name encodes.
func originalPath(parked string) (string, error) {
	name := path.Base(parked)
	home := "/" + strings.ReplaceAll(name, "@", "/")
	if !strings.Contains(name, "@") || path.Clean(home) != home {
		return "", fmt.Errorf("%s: cannot tell the original path from its name", parked)
	}
	return home, nil
}
