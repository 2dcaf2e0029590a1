//go:build full

package contract_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"
)

// This file generates the cases for the actions that write one file: each way to write it, in each state of its path,
// with pairs of further arguments. What must come of a case follows from the manual's description of each argument.

// writer is a way to get the text "new" into a file.
type writer struct {
	name, action, with string
	file               string   // the path for scripts
	takes              []string // the options that the action has
	setsOwner          bool
}

// The options are further arguments.
const (
	withMode  = "mode: 0640"
	withOwner = "owner: nobody"
	noCreate  = "create: false"
	optional  = "optional: true"
)

var optionsOfCopy = []string{withMode, withOwner, noCreate, optional}

var writers = []writer{
	{"a text", "write-file", `text: "new\n", dest: /srv/dir/file`, "srv/dir/file", []string{withMode, withOwner}, true},
	{"on the host", "copy-file", "src: /srv/source, dest: /srv/dir/file", "srv/dir/file", optionsOfCopy, true},
	{"to the host", "copy-file", "from: controller, src: source, dest: /srv/dir/file", "srv/dir/file", optionsOfCopy, true},
	{"to a home", "copy-file", "src: /srv/source, users: [root], dest: dir/file", "root/dir/file", optionsOfCopy, false},
	{"to the controller", "copy-file", "src: /srv/source, to: controller, dest: dir/file", "../controller/dir/file", optionsOfCopy, false},
}

// state is what is at the path $f before the step.
type state struct {
	name, given string
	exists      bool
	obstacle    string // what a refusal says, if no file can be written there
	stays       string // a script that must succeed whatever the step does
}

var states = []state{
	{name: "absent"},
	{name: "equal", given: "put $f new", exists: true},
	{name: "different", given: "put $f old", exists: true},
	{name: "a link", given: "put $f.real old; ln -s file.real $f", exists: true, stays: "test -L $f"},
	{name: "a broken link", given: "mkdir ${f%/*}; ln -s gone $f", exists: true, obstacle: "broken symbolic link", stays: "test -L $f"},
	{name: "a directory", given: "mkdir -p $f", exists: true, obstacle: "is a directory", stays: "test -d $f"},
	{name: "below a file", given: "put ${f%/*} old", obstacle: "is not a directory", stays: "has ${f%/*} old"},
}

func (w writer) caseFor(t *testing.T, st state, options ...string) testCase {
	t.Helper()
	has := func(option string) bool { return slices.Contains(options, option) }
	c := testCase{
		Name:  strings.Join(append([]string{w.name, st.name}, options...), ", "),
		Given: "f=" + w.file + "; put srv/source new; put ../controller/source new\n" + st.given,
		Judge: "f=" + w.file + "\n" + st.stays + "\n",
	}
	var document yaml.Node
	require.NoError(t, yaml.Unmarshal([]byte("{"+strings.Join(append([]string{w.with}, options...), ", ")+"}"), &document))
	c.With = *document.Content[0]

	mode, owner := "600", "$(id -u)"
	if has(withMode) {
		mode = "640"
	} else if st.exists {
		mode = "644"
	}
	if has(withOwner) {
		owner = "$(id -u nobody)"
	}
	replacesLink := strings.Contains(w.with, "to: controller") && strings.HasSuffix(st.name, "link")
	switch {
	case has(withOwner) && !w.setsOwner:
		c.Refused = "owner: "
	case replacesLink && has(noCreate) && st.obstacle != "": // A broken link counts as absent there.
	case replacesLink:
		c.Warns, c.Judge = "is replaced by a file", "f="+w.file+"; test ! -L $f; has $f new; ! has $f.real new"
	case has(noCreate) && !st.exists:
		c.Judge += "test ! -e $f"
	case st.obstacle != "" && has(optional):
		c.Warns = st.obstacle
	case st.obstacle != "":
		c.Refused = st.obstacle
	default:
		c.Judge += fmt.Sprintf("has $f new; stat_is %%a:%%u $f %s:%s", mode, owner)
	}
	return c
}

// TestEveryState gives the states their options in turn. TestEveryPairInEveryState tries all pairs in each.
func TestEveryState(t *testing.T) {
	t.Parallel()
	for i, w := range writers {
		options := slices.DeleteFunc(slices.Clone(w.takes), func(option string) bool { return option == withOwner })
		for j, st := range states {
			runCases(t, w.action, []testCase{w.caseFor(t, st, options[(i+j)%len(options)])})
		}
	}
}
