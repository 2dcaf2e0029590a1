package release

import (
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const someCommit = "1a2b3c4d5e6f7a8b9c0d1a2b3c4d5e6f7a8b9c0d"

// TestNumberFitsTheChangelog keeps a build with unreleased changes from claiming to be a release.
func TestNumberFitsTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	require.NoError(t, err)
	var headings []string
	for _, match := range regexp.MustCompile(`(?m)^## (.*)`).FindAllStringSubmatch(string(changelog), -1) {
		headings = append(headings, match[1])
	}

	next, unreleased := strings.CutSuffix(Number, "-dev")
	want := []string{next}
	if unreleased {
		want = []string{"Unreleased"}
	}
	for _, r := range slices.Backward(Earlier) {
		require.NotEqual(t, r.Number, next, "this number was released already")
		want = append(want, r.Number)
	}
	require.Equal(t, want, headings)
}

func TestFirstCommit(t *testing.T) {
	const notArchived = "$Format" + ":%H$" // In one piece, 'git archive' could replace it.
	require.Equal(t, "1a2b3c4", firstCommit("", notArchived, someCommit))
	require.Equal(t, "1a2b3c4-dirty", firstCommit(someCommit+"-dirty", "fedcba9876"))
	require.Empty(t, firstCommit("", notArchived, "-dirty"))
}

func TestRecordedByGo(t *testing.T) {
	build := func(module, modified string) *debug.BuildInfo {
		settings := []debug.BuildSetting{{Key: "vcs.revision", Value: someCommit}, {Key: "vcs.modified", Value: modified}}
		return &debug.BuildInfo{Main: debug.Module{Path: module}, Settings: settings}
	}
	require.Equal(t, someCommit, recordedByGo(build("certbook", "false")))
	require.Equal(t, someCommit+"-dirty", recordedByGo(build("certbook/cmd/certbook-fleet", "true")))
	require.Empty(t, recordedByGo(build("certbook-portal", "false")))
	require.Empty(t, recordedByGo(nil))
}

func TestName(t *testing.T) {
	require.Equal(t, "0.3.0", Name("v0.0.0-20261225101500-bfc3f97a1b2c"))
	require.Equal(t, "0.1.0", Name("973e30b"))
	require.Equal(t, "0.4.0", Name("0.4.0-dev+4a92b73"))
	require.Equal(t, "0.5.0", Name("0.5.0-dev+674cddb"))
	require.Equal(t, "0.6.0", Name("0.6.0-dev+107ba5a"))
	require.Equal(t, "0.7.0", Name("0.7.0-dev+b4296ee"))
	require.Equal(t, "0.8.0", Name("0.8.0-dev+9f3a91e"))
	require.Equal(t, "0.9.0", Name("0.9.0-dev+f2ee78d"))
	require.Equal(t, "0.10.0", Name("0.10.0-dev+b840112"))
	require.Equal(t, "0.11.0", Name("0.11.0+13b6a3f"))
	require.Equal(t, "0.12.0", Name("0.12.0+67e88f9"))
	require.Equal(t, "0.13.0", Name("0.13.0+b085f1e"))
	require.Equal(t, "0.14.0", Name("0.14.0+3cb6c11"))
	require.Equal(t, "0.15.0", Name("0.15.0+d296ec4"))
	for _, other := range []string{
		"", "(devel)", "0.4.0-dev", "0.4.0-dev+1a2b3c4", "0.4.0+1a2b3c4-dirty", "0.4.0-dev+4a92b73-dirty",
		"v0.0.0-20261225101500-1a2b3c4d5e6f", "v0.0.0-20261225101500-bfc3f97a1b2c+dirty",
	} {
		require.Equal(t, other, Name(other))
	}
}
