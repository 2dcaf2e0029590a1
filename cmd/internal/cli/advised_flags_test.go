package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"certbook/schema/advice"
	"certbook/schema/display"
)

var (
	// advisedCommand matches a command of certbook in a text, up to the end of its quotes, clause or line.
	advisedCommand = regexp.MustCompile(`certbook ([a-z][^'";,\n|#(]*)`)
	longFlag       = regexp.MustCompile(`(?:^|[ (])--([a-z][a-z-]+)`)

	// quotedCommand matches a command line in a message, whose flags belong to that command.
	quotedCommand = regexp.MustCompile(`'[a-z][^']* --[^']*'|(certbook|crictl) [a-z].*`)
)

// TestAdvisedFlagsExist reads every text in the source. A flag that follows a command must be one of that command.
// A flag that stands alone is taken for the command that has printed it, so repair must have those in its output.
func TestAdvisedFlagsExist(t *testing.T) {
	root := rootCommand(streams{})
	requireFlags := func(command *cobra.Command, text, place string) {
		for _, flag := range longFlag.FindAllStringSubmatch(text, -1) {
			assert.True(t, flag[1] == "help" || command.Flag(flag[1]) != nil, "%s: '%s' has no --%s: %s", place, command.CommandPath(), flag[1], text)
		}
	}
	repair, _, err := root.Find([]string{"repair"})
	require.NoError(t, err)
	printedByRepair := regexp.MustCompile(`schema/advice/|certs/overview/|model/diagnosis/|/repair[a-z_]*\.go`)
	found := 0
	for place, text := range textsOfProduct(t) {
		for _, advised := range advisedCommand.FindAllStringSubmatch(text, -1) {
			if command, _, err := root.Find(strings.Fields(advised[1])); err == nil && command != root {
				requireFlags(command, advised[1], place)
				found++
			}
		}
		if isSentence := strings.Contains(text, " "); isSentence && printedByRepair.MatchString(place) {
			requireFlags(repair, quotedCommand.ReplaceAllString(text, ""), place)
		}
	}
	require.Greater(t, found, 100)

	scope := advice.Scope{
		Hosts: []string{"--inventory", "i", "--masters", "m"}, Access: []string{"--ssh-config", "c", "--age-identity", "a"}, RunDir: "r", Cluster: "c", Without: "!m3",
		Settings: func(string) advice.Settings {
			return advice.Settings{Overlays: []string{"o"}, Vars: []string{"v"}, Set: []string{"a=b"}, Exchange: "e"}
		},
	}
	for _, a := range []advice.Advice{
		advice.Run(advice.Renew), advice.Check(), advice.Resume("7"), advice.Rollback("7"),
		{Verb: advice.VerbPlan}, {Verb: advice.VerbRepair}, {Verb: advice.VerbKubeconfig, Kubeconfig: "k"},
	} {
		command, _, err := root.Find([]string{string(a.Verb)})
		require.NoError(t, err)
		requireFlags(command, scope.Complete(a).Command(), "advice.Scope")
	}

	scope.Fleet, found = "f", 0
	for place, text := range textsOfProduct(t) {
		completed := scope.Text(display.English, text)
		for _, advised := range advisedCommand.FindAllStringSubmatch(completed, -1) {
			if command, _, err := root.Find(strings.Fields(advised[1])); err == nil && completed != text {
				requireFlags(command, advised[1], place)
				found++
			}
		}
	}
	require.Greater(t, found, 10, "these messages name a command, which the scope completes")
}

// textsOfProduct returns the string literals of the product by their places.
func textsOfProduct(t *testing.T) map[string]string {
	texts, set := map[string]string{}, token.NewFileSet()
	for _, dir := range []string{"schema", "engine", "actions", "playbooks", "cmd"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("../../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "testdata") {
				return err
			}
			file, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
			ast.Inspect(file, func(n ast.Node) bool {
				if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
					texts[set.Position(n.Pos()).String()], _ = strconv.Unquote(literal.Value)
				}
				_, isField := n.(*ast.Field) // Its tag describes JSON.
				return !isField
			})
			return err
		}))
	}
	return texts
}
