//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// upgrade is a controller, with a home of its own, on which a release is replaced by today's program.
type upgrade struct {
	*testing.T
	old, now version
	dir      string
}

func newUpgrade(t *testing.T, name string) *upgrade {
	return &upgrade{t, released(t, name), today(t), t.TempDir()}
}

func (u *upgrade) path(name string) string { return filepath.Join(u.dir, name) }

func (u *upgrade) write(name, text string) {
	u.Helper()
	require.NoError(u, os.MkdirAll(filepath.Dir(u.path(name)), 0o700))
	require.NoError(u, os.WriteFile(u.path(name), []byte(text), 0o700))
}

func read(t testing.TB, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(data)
}

// glob returns the files that match a pattern; there must be some.
func glob(t testing.TB, pattern ...string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(pattern...))
	require.NoError(t, err)
	require.NotEmpty(t, files, "%s", pattern)
	return files
}

// command prepares a command line, whose words contain no spaces.
func (u *upgrade) command(v version, line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	u.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, v.program, strings.Fields(line)...)
	cmd.Dir = u.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + u.dir, "CERTBOOK_SANDBOX=" + u.dir, "CERTBOOK_RUN_DIR=" + u.path("runs")}
	return cmd
}

// ending is how a command has ended.
type ending struct {
	code           int
	stdout, stderr string
}

func (u *upgrade) run(v version, line string) ending {
	u.Helper()
	var stdout, stderr strings.Builder
	cmd := u.command(v, line)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	require.NotNil(u, cmd.ProcessState, "%v", err)
	return ending{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// want runs a command that must have this exit code.
func (u *upgrade) want(code int, v version, line string) ending {
	u.Helper()
	e := u.run(v, line)
	require.Equal(u, code, e.code, "%s: certbook %s\n%.3000s\n%s", v.name, line, e.stdout, e.stderr)
	return e
}

// had reports whether the release has a command, or a flag of it.
func (u *upgrade) had(command, word string) bool {
	return strings.Contains(u.want(0, u.old, command+" --help").stdout, "  "+word+" ")
}

// documentedDifferences returns the manual's "What differs from" sections, with the oldest release first.
func documentedDifferences(tb testing.TB) string {
	tb.Helper()
	const title = "What differs from "
	sections := ""
	for release := range strings.SplitSeq(read(tb, checkout, "CHANGELOG.md"), "\n## ") {
		if _, section, found := strings.Cut(release, "\n### "+title); found {
			sections = "\n## " + title + section + sections
		}
	}
	require.NotEmpty(tb, sections, "the changelog has no section about a release")
	return sections
}

// broken reports what no longer works, unless the manual names it for this release or a later one.
func (u *upgrade) broken(name, format string, args ...any) {
	u.Helper()
	_, section, _ := strings.Cut(documentedDifferences(u), "\n## What differs from "+u.old.name+"\n")
	quoted := "`" + name + "`"
	if flag, isDefault := strings.CutSuffix(name, " by default"); isDefault { // A command in backquotes has to be valid.
		quoted = "`" + flag + "` by default"
	}
	if !strings.Contains(section, quoted) {
		u.Errorf("%s: %s", name, fmt.Sprintf(format, args...))
	}
}

// facts are what others may rely on, such as fields, each with what must stay the same, such as its type.
type facts map[string]string

// keeps checks that today's facts include those of the release.
func (u *upgrade) keeps(what string, old, now facts) {
	u.Helper()
	require.NotEmpty(u, old, what)
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if is, ok := now[name]; !ok {
			u.broken(name, "gone from %s", what)
		} else if is != old[name] && old[name] != "" {
			u.broken(name, "in %s, it was %q and is %q", what, old[name], is)
		}
	}
}

// fields returns the paths and types of all fields in a stream of JSON documents. Events and steps are
// told apart by their kinds and actions.
func (u *upgrade) fields(text string) facts {
	u.Helper()
	all := facts{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		if v != nil {
			all[path] = fmt.Sprintf("%T", v)
		} else if all[path] == "" {
			all[path] = ""
		}
		switch v := v.(type) {
		case []any:
			for _, item := range v {
				walk(path+"[]", item)
			}
		case map[string]any:
			if kind, ok := v["event"].(string); ok {
				path = kind
			} else if action, ok := v["action"].(string); ok {
				path = action
			}
			for key, field := range v {
				if key != "ms" && !strings.HasSuffix(path, ".documents") { // left out if 0; names of files
					walk(path+"."+key, field)
				}
			}
		}
	}
	for d := json.NewDecoder(strings.NewReader(text)); d.More(); {
		var v any
		require.NoError(u, d.Decode(&v), text)
		walk("", v)
	}
	return all
}

// keepsPrinted is keeps for what a program prints. That is only promised for the newest release.
func (u *upgrade) keepsPrinted(what string, old, now facts) {
	u.Helper()
	if u.old.name == newest().Number {
		u.keeps(what, old, now)
	}
}

// answersAlike is alike for a command that reads the hosts. Its answer is only promised for the newest release.
func (u *upgrade) answersAlike(line string) {
	u.Helper()
	if u.old.name == newest().Number {
		u.alike(line)
	}
}

// alike runs a command that changes nothing with both programs. Today's must have the same exit code, and
// all JSON fields, which shows that it has read all that the release has stored. It returns today's output.
func (u *upgrade) alike(line string) string {
	u.Helper()
	old := u.run(u.old, line+" -o json")
	now := u.want(old.code, u.now, line+" -o json")
	u.keeps("the JSON of "+line, u.fields(old.stdout), u.fields(now.stdout))
	return now.stdout
}
