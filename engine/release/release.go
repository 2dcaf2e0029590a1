// Package release knows the number and the commit of this build, and those of the earlier releases.
package release

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// Number is the number of this source. Between releases, it is that of the next one followed by -dev.
const Number = "0.16.0-dev"

// Release is a commit that was released.
type Release struct {
	Number string
	Commit string
}

// Earlier lists the releases before this source, the oldest first. 'make compat' tests each of them.
var Earlier = []Release{
	{Number: "0.1.0", Commit: "973e30b"},
	{Number: "0.2.0", Commit: "f7f4b40"},
	{Number: "0.3.0", Commit: "bfc3f97"},
	{Number: "0.4.0", Commit: "4a92b73"},
	{Number: "0.5.0", Commit: "674cddb"},
	{Number: "0.6.0", Commit: "107ba5a"},
	{Number: "0.7.0", Commit: "b4296ee"},
	{Number: "0.8.0", Commit: "9f3a91e"},
	{Number: "0.9.0", Commit: "f2ee78d"},
	{Number: "0.10.0", Commit: "b840112"},
	{Number: "0.11.0", Commit: "13b6a3f"},
	{Number: "0.12.0", Commit: "67e88f9"},
	{Number: "0.13.0", Commit: "b085f1e"},
	{Number: "0.14.0", Commit: "3cb6c11"},
	{Number: "0.15.0", Commit: "d296ec4"},
}

// archived is replaced with the commit by 'git archive', because .gitattributes says so.
const archived = "$Format:%H$"

// described is the output of 'git describe --always --dirty'. The Makefile and cmd/dist have the linker set it.
var described string

// commitLength is how many digits of a commit are shown.
const commitLength = 7

// Commit returns the commit that this program was built from, or "" if nothing has recorded it. If the
// checkout had uncommitted changes, the commit is followed by -dirty.
func Commit() string {
	info, _ := debug.ReadBuildInfo()
	return firstCommit(described, archived, recordedByGo(info))
}

var commitPattern = regexp.MustCompile(`^([0-9a-f]{7,})(-dirty)?$`)

// firstCommit returns the first text that is a commit, in its short form.
func firstCommit(texts ...string) string {
	for _, text := range texts {
		if match := commitPattern.FindStringSubmatch(text); match != nil {
			return match[1][:commitLength] + match[2]
		}
	}
	return ""
}

// recordedByGo returns the commit that a plain 'go build' has recorded. In a program that uses Certbook as a
// library, that is a commit of another repository, so it does not count.
func recordedByGo(info *debug.BuildInfo) string {
	if info == nil || !strings.HasPrefix(info.Main.Path+"/", "certbook/") {
		return ""
	}
	var commit, dirty string
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			commit = setting.Value
		case setting.Key == "vcs.modified" && setting.Value == "true":
			dirty = "-dirty"
		}
	}
	return commit + dirty
}

// ID returns what logs and saved plans record about this build, such as 0.11.0-dev+1a2b3c4. It has the
// commit because two builds with the same number may do different things.
func ID() string {
	if commit := Commit(); commit != "" {
		return Number + "+" + commit
	}
	return Number
}

// Name returns what a message calls a version that a log or a plan has recorded. Up to 0.3.0, releases
// recorded no number but the go command's pseudo-version, which ends with the commit. Releases 0.4.0 to 0.10.0
// recorded their number followed by -dev, + and the commit.
func Name(recorded string) string {
	commit := firstCommit(recorded[strings.LastIndexAny(recorded, "-+")+1:])
	for _, r := range Earlier {
		if r.Commit == commit {
			return r.Number
		}
	}
	return recorded
}
