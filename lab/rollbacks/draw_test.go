//go:build full

package rollbacks

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"

	"github.com/stretchr/testify/require"
)

// The directories of a scene. The last one is on the controller.
const (
	site    = "/srv/site"
	saved   = "/srv/saved" // what restore-dir restores
	fetched = "/controller/fetched"
)

// There are few names, so that the steps and the second writer often meet.
var (
	directories  = []string{"conf.d", "data", "data/old"}
	names        = []string{"a", "b c", "conf.d/one.cfg", "conf.d/two.cfg", "data/it's", "data/e", "data/old/f", "data/old/g"}
	newNames     = []string{"new", "conf.d/new.cfg", "made/below/file", "made/file"}
	fetchedNames = []string{"bundle", "copy", "hosts/m1/file"}
	modes        = []fs.FileMode{0o600, 0o640, 0o644, 0o755, 0o400}
	owners       = []int{0, 0, 1234, 2345}
)

// The backup leaves this key out, and a command may rename it.
const (
	leftOutKey = site + "/ca.key"
	renamedKey = site + "/ca.key.off"
)

const writersMark = "second writer"

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// text returns a content that no other file has.
func (s *scene) text(author string) string { return fmt.Sprintf("%s %x", author, s.rand.Uint32()) }

func (s *scene) anyName() string { return pick(s.rand, slices.Concat(names, newNames)) }

// drawTree fills a directory with files, links and hard links.
func (s *scene) drawTree(top string, dirs, names []string) {
	for _, dir := range dirs {
		dir = path.Join(s.root, top, dir)
		require.NoError(s.t, os.MkdirAll(dir, 0o755))
		require.NoError(s.t, os.Chown(dir, 0, pick(s.rand, owners)))
		require.NoError(s.t, os.Chmod(dir, pick(s.rand, []fs.FileMode{0o755, 0o750, 0o755 | fs.ModeSetgid})))
		if top != fetched {
			s.drawAttributes(dir, "u:4321:rx", "d:u:5432:r")
		}
	}
	var files []string
	for _, name := range names {
		name = path.Join(s.root, top, name)
		switch dice := s.rand.IntN(8); {
		case dice == 0:
		case dice == 1 && len(files) > 0 && top != fetched:
			require.NoError(s.t, os.Link(pick(s.rand, files), name))
		case dice <= 3 && len(files) > 0:
			target, err := filepath.Rel(path.Dir(name), pick(s.rand, files))
			require.NoError(s.t, err)
			require.NoError(s.t, os.Symlink(target, name))
		default:
			mode := pick(s.rand, modes)
			if s.rand.IntN(8) == 0 && top != fetched {
				mode = pick(s.rand, []fs.FileMode{0, 0o755 | fs.ModeSetuid})
			}
			require.NoError(s.t, os.WriteFile(name, []byte(s.text("first")), 0o600))
			require.NoError(s.t, os.Chown(name, pick(s.rand, owners), pick(s.rand, owners)))
			require.NoError(s.t, os.Chmod(name, mode))
			if top != fetched {
				s.drawAttributes(name, "u:4321:r", "g:4321:rw")
			}
			files = append(files, name)
		}
	}
}

// drawAttributes gives some entries one of several ACLs, and an extended attribute.
func (s *scene) drawAttributes(name string, acls ...string) {
	if s.rand.IntN(3) == 0 {
		require.NoError(s.t, exec.Command("setfacl", "-m", pick(s.rand, acls), name).Run())
		require.NoError(s.t, exec.Command("setfattr", "-n", "user.origin", "-v", s.text("first"), name).Run())
	}
}

type arguments = map[string]any

type step struct {
	ID     string    `json:"id"`
	Action string    `json:"action"`
	With   arguments `json:"with"`
}

// drawSteps draws three to eight steps. Commands only follow a backup, because nothing else promises to undo them.
func (s *scene) drawSteps() (steps []step) {
	count := 3 + s.rand.IntN(6)
	backupAt := pick(s.rand, []int{0, 0, 0, 1, 2, count})
	for i := range count {
		next := step{ID: fmt.Sprintf("step%d", i)}
		switch dice := s.rand.IntN(12); {
		case i == backupAt:
			next.Action, next.With = "backup-dir", arguments{"src": site, "dest": "/var/backups/certbook"}
			next.With["leave_out"] = []string{pick(s.rand, []string{"ca.key", "**/ca.key"})}
		case dice < 4 && i > backupAt:
			next.Action, next.With = "run-command", s.drawCommand()
		case dice < 6:
			next.Action, next.With = "write-file", s.withAttributes(arguments{"text": s.text("run"), "dest": site + "/" + s.anyName()})
		case dice < 8:
			next.Action, next.With = "copy-file", s.withAttributes(arguments{"src": "/srv/control/source", "dest": site + "/" + s.anyName()})
		case dice == 8:
			next.Action, next.With = "copy-file", arguments{"src": "/srv/control/source", "to": "controller", "dest": "fetched/" + pick(s.rand, fetchedNames)}
		case dice == 9:
			next.Action, next.With = "restore-dir", arguments{"src": saved, "dest": site}
		default:
			next.Action, next.With = "restart-service", arguments{
				"name": "proxy", "wait": "100ms", "reads": []string{site + "/conf.d/*.cfg"},
			}
		}
		steps = append(steps, next)
	}
	return steps
}

func (s *scene) withAttributes(with arguments) arguments {
	if s.rand.IntN(2) == 0 {
		with["mode"] = fmt.Sprintf("%04o", uint32(pick(s.rand, modes)))
	}
	if s.rand.IntN(3) == 0 {
		with["owner"] = fmt.Sprintf("%d:%d", pick(s.rand, owners), pick(s.rand, owners))
	}
	return with
}

// drawCommand draws a command that makes some changes, as far as the tree allows them.
func (s *scene) drawCommand() arguments {
	script := `cd "$CERTBOOK_ROOT"` + site + " || exit\n"
	for range 1 + s.rand.IntN(3) {
		name, other, dir := s.anyName(), s.anyName(), pick(s.rand, directories)
		script += pick(s.rand, []string{
			fmt.Sprintf("test -e %q && echo %s >>%[1]q", name, s.text("command")),
			fmt.Sprintf("rm -f %q; echo %s >%[1]q", name, s.text("command")),
			fmt.Sprintf("rm -f %q", name),
			fmt.Sprintf("test -L %q || mv -T %[1]q %q", name, other),
			"mv ca.key ca.key.off",
			fmt.Sprintf("setfacl -m u:6543:r %q", name),
			fmt.Sprintf("chmod 664 %q", name),
			fmt.Sprintf("chown -h 3456 %q", name),
			fmt.Sprintf("ln -sfn e %q", name),
			fmt.Sprintf("rm -f %q; mkdir -p %[1]q/inner", name),
			fmt.Sprintf("chmod 700 %q", dir),
			fmt.Sprintf("rm -rf %q", dir),
			fmt.Sprintf("rm -rf %q; echo %s >%[1]q", dir, s.text("command")),
		}) + "\n"
	}
	with := arguments{"argv": []string{"sh", "-c", script + "pause command; true"}}
	mayRunTwice := s.resumes && s.ending == isKilled // These commands would not be harmless then.
	switch dice := s.rand.IntN(3); {
	case dice == 0 && !mayRunTwice:
		with["harmless"] = true
	case dice == 1 && s.resumes: // Only its files can be undone.
	default:
		with["undo"] = []string{"true"}
	}
	return with
}

// writeAsSomebodyElse changes an entry. Only in some scenes may that be one that the run has changed.
func (s *scene) writeAsSomebodyElse() {
	if s.isRenewal {
		s.editMaster()
		return
	}
	name := site + "/" + pick(s.rand, slices.Concat(names, newNames, []string{"theirs", "made/theirs", "data/theirs"}))
	if s.rand.IntN(8) == 0 {
		name = fetched + "/" + pick(s.rand, fetchedNames)
	}
	if s.resumes { // No step reads this file, so the resumed run can be compared with an undisturbed one.
		name = site + "/theirs"
	}
	now := s.judge.latest.entries
	_, isRuns := s.judge.byRun[name]
	if isRuns && !s.hasConflicts || s.judge.conflicts[name] || now[name].Mode.IsDir() || !now[path.Dir(name)].Mode.IsDir() {
		return
	}
	at := s.root + name
	switch dice := s.rand.IntN(6); {
	case dice == 0:
		require.NoError(s.t, os.RemoveAll(at))
	case dice == 1 && now[name].isFile():
		require.NoError(s.t, os.Chmod(at, 0o660))
	case dice == 2 && now[name].isFile():
		require.NoError(s.t, os.WriteFile(at, []byte(s.text(writersMark)), 0o600))
	case dice == 3:
		require.NoError(s.t, os.RemoveAll(at))
		require.NoError(s.t, os.Symlink(s.text(writersMark), at))
	default:
		require.NoError(s.t, os.RemoveAll(at))
		require.NoError(s.t, os.WriteFile(at, []byte(s.text(writersMark)), 0o644))
	}
	s.judge.sawWriter(s.snapshot())
	s.t.Logf("the second writer makes %s %+v", name, s.judge.expected[name])
}
