package pages_test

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

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"certbook/actions/node/nodetest"
	"certbook/cmd/internal/cli"
	"certbook/cmd/internal/clitest"
	"certbook/playbooks"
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
	root := cli.Commands()
	root.InitDefaultHelpCmd()
	cmd, rest, err := root.Find(args)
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
		isMadeFromHelp := filepath.Base(path) == "commands.md"
		if err != nil || filepath.Ext(path) != ".md" || isMadeFromHelp {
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

// TestSecretsPage follows docs/secrets.md and its reference, with the documents shown there.
func TestSecretsPage(t *testing.T) {
	page := nodetest.Text(t, "../../../docs/secrets.md") + nodetest.Text(t, "../../../docs/reference/secret-variables.md")
	dir := t.TempDir()
	for _, block := range regexp.MustCompile("(?s)```yaml\n# (\\S+)\n(.*?)```").FindAllStringSubmatch(page, -1) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, block[1]), []byte(block[2]), 0o600))
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	text, err := os.ReadFile(in("secrets.yaml"))
	require.NoError(t, err)
	clitest.SealFile(t, in("secrets.age"), string(text), clitest.TestRecipient)
	inventory := "version: 1\nsecrets: secrets.age\nhosts: {m1: {}}\ngroups: {masters: {hosts: [m1]}}\n"
	require.NoError(t, os.WriteFile(in("inventory.yaml"), []byte(inventory), 0o600))
	lint := []string{"lint", in("tell.yaml"), "-i", in("inventory.yaml")}
	code, _, stderr := clitest.Certbook(t, lint...)
	require.Zero(t, code, stderr)
	require.Contains(t, stderr, "it must contain the variables smtp_password\n")
	code, _, stderr = clitest.Certbook(t, append(lint, "--age-identity", clitest.KeyFile(t))...)
	require.Zero(t, code, stderr)
	require.Empty(t, stderr)

	for _, command := range regexp.MustCompile(`(?m)^certbook (.*?)(?: +#.*)?$`).FindAllStringSubmatch(page, -1) {
		words := strings.Fields(command[1])
		cmd, rest, err := cli.Commands().Find(words)
		require.NoError(t, err)
		require.NoError(t, cmd.ParseFlags(rest), command[1])
	}
	for _, flag := range regexp.MustCompile("--[a-z][a-z-]*").FindAllString(page, -1) {
		if isOfOtherProgram := slices.Contains([]string{"--netrc-file", "--cert", "--creds", "--dest-creds", "--proxy-user", "--user"}, flag); !isOfOtherProgram {
			require.True(t, understands([]string{"run", flag}) == nil || understands([]string{"plan", flag}) == nil, flag)
		}
	}
}
