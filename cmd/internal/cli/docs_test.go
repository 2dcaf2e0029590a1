package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/playbooks"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

var (
	pageCode    = regexp.MustCompile("(?ms)^ *```.*?^ *```$|`[^`\n]+`")
	commandLine = regexp.MustCompile("(?m)(?:^[ `]*(?:[#$] )?(?:sudo |bin/)?|\\| )certbook((?: +(?:'[^'\n]*'|[^\\s'`|>#&;()<]+))*)(?:[ `]|$)")
	commandWord = regexp.MustCompile(`'[^']*'|\S+`)
	placeholder = regexp.MustCompile(`^([A-Z]+|\.\.\.)$`)
)

// commands returns the command lines of certbook in a page's code, as arguments.
func commands(page string) (list [][]string) {
	for _, text := range pageCode.FindAllString(page, -1) {
		for _, m := range commandLine.FindAllStringSubmatch(text, -1) {
			var args []string
			for _, w := range commandWord.FindAllString(m[1], -1) {
				args = append(args, strings.Trim(w, "'"))
			}
			list = append(list, args)
		}
	}
	return list
}

// understands returns what is wrong with a command line: its command, flags, number of arguments,
// or playbook.
func understands(args []string) error {
	if len(args) > 0 && (placeholder.MatchString(args[0]) || strings.HasPrefix(args[0], "ssh-")) { // a line of allowed_signers
		return nil
	}
	cmd, rest, err := rootCommand(streams{}).Find(args)
	if err != nil {
		return err
	}
	cmd.InitDefaultHelpFlag()
	err = cmd.ParseFlags(rest)
	if errors.As(err, new(*pflag.ValueRequiredError)) { // text may name a flag without its value,
		return nil
	}
	if rest = cmd.Flags().Args(); err != nil || len(rest) == 0 { // and a command without its arguments
		return err
	}
	if slices.Contains([]string{"run", "plan"}, cmd.Name()) && !strings.Contains(rest[0], ".") && !slices.Contains(playbooks.Names(), rest[0]) {
		return fmt.Errorf("no playbook %s", rest[0])
	}
	return cmd.ValidateArgs(rest)
}

// TestCommandsInPages checks that the commands in all pages exist, with their flags.
func TestCommandsInPages(t *testing.T) {
	count := 0
	require.NoError(t, filepath.WalkDir("../../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		page, err := os.ReadFile(path)
		for _, args := range commands(string(page)) {
			count++
			require.NoError(t, understands(args), "%s: certbook %s", path, strings.Join(args, " "))
		}
		return err
	}))
	require.Greater(t, count, 150)

	require.Equal(t, [][]string{{"run", "--limit", "!m3"}, {"check", "-i", "-"}, {"plan"}, nil},
		commands("`certbook run --limit '!m3'` certbook no\n```sh\nlist | certbook check -i - > x\n# certbook plan  # certbook no\ncertbook: no\ncertbook\n```\n"))
	for _, wrong := range []string{"renew", "run renewal", "run --al", "runs a b", "audit verified"} {
		require.Error(t, understands(strings.Fields(wrong)), wrong)
	}
}

// TestExitCodesPage checks that docs/exit-codes.md has the exit codes of the program's help.
func TestExitCodesPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/exit-codes.md")
	require.NoError(t, err)
	listed := func(text, form string) (codes []string) {
		for _, m := range regexp.MustCompile(form).FindAllStringSubmatch(text, -1) {
			codes = append(codes, m[1])
		}
		return codes
	}
	codes := listed(exitHelp, `(?m)^  (\d[\d, ]*)  `)
	require.Len(t, codes, 7)
	require.Equal(t, codes, listed(string(page), `(?m)^\| (\d[\d, ]*) \|`))
}
