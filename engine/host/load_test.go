package host

import (
	"crypto/rand"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/engine"
	"certbook/engine/system"
)

func TestAScriptThatIsCutOffDoesNotRun(t *testing.T) {
	call := scriptCall{text: "printf '%s ' \"$2\"\ncat\n", args: []string{"it's"}, isHidden: true}
	load := func(input string) (string, error) {
		cmd := exec.Command("sh", call.argv(false)[1:]...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.Output()
		return string(out), err
	}
	out, err := load(call.input() + "what follows")
	require.NoError(t, err)
	require.Equal(t, "it's what follows", out)

	for _, missing := range []int{1, len("cat\n}"), len(call.input())} {
		out, err := load(call.input()[:len(call.input())-missing])
		require.Error(t, err)
		require.Empty(t, out)
	}
}

func TestACommandOfAPlanDoesNotSeeTheRequestsAhead(t *testing.T) {
	h, _ := started(t, false)
	word := rand.Text()
	ahead := engine.Command{Argv: []string{"echo", word}}
	_, ok := h.startFirstShell(t.Context(), func(p engine.Probe, _ string) { _, _ = p.Query(t.Context(), ahead) }, false)
	require.True(t, ok)

	search := engine.Command{Argv: []string{"sh", "-c", "grep -ls -f - /proc/[0-9]*/cmdline"}, Stdin: []byte(word)}
	out, _ := h.Query(t.Context(), search)
	require.NotEmpty(t, string(out.Stdout), "the search works")
	search.Confined = true
	out, _ = h.Query(t.Context(), search)
	require.Empty(t, string(out.Stdout))

	out, err := h.Query(t.Context(), ahead)
	require.NoError(t, err)
	require.Equal(t, word+"\n", string(out.Stdout))
}

func TestABuiltinRunsButSeesNoFunctionOfTheScripts(t *testing.T) {
	h, _ := started(t, false)
	lookUp := func(name string) string {
		c := engine.Command{Argv: []string{"command", "-v", name}, Env: []string{"PATH=/nowhere"}, Confined: true}
		out, _ := h.Query(t.Context(), c)
		return string(out.Stdout)
	}
	require.Equal(t, "cd\n", lookUp("cd"))
	require.Empty(t, lookUp("run"))

	_, forgotten, _ := strings.Cut(wrapScript, "forget_functions() {")
	forgotten, _, _ = strings.Cut(forgotten, "}")
	for _, function := range regexp.MustCompile(`(?m)^(\w+)\(\)`).FindAllStringSubmatch(shellScript+wrapScript+sealedScript, -1) {
		require.Contains(t, strings.Fields(forgotten), function[1], "add it to forget_functions")
	}
}

func TestAVariableThatTheShellReservesIsNamed(t *testing.T) {
	cmd := exec.Command("sh", "-c", "readonly OWN=0\n"+wrapScript, "sh", "", "", "0", "", "", "", "")
	cmd.Args = append(cmd.Args, startProgram([]string{"echo", "ran"}, []string{"OWN=1"})...)
	cmd.SysProcAttr = system.OwnGroup(false)
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.CombinedOutput()
	require.EqualError(t, err, "exit status 125")
	require.Equal(t, "OWN: sh reserves this variable; to set it, begin argv with the program env and NAME=VALUE\n", string(out))
}

func TestTheLocalSearchGoesOnAfterThePathOfACommand(t *testing.T) {
	h, err := Local(t.Context(), LocalOptions{})
	require.NoError(t, err)
	out, err := h.Exec(t.Context(), engine.Command{Argv: []string{"printenv", "PATH"}, Env: []string{"PATH=/nowhere"}})
	require.NoError(t, err)
	require.Equal(t, "/nowhere\n", string(out.Stdout))
}

func TestThePathOfACommandDoesNotHideASimulatedProgram(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.Mkdir(root+"/bin", 0o700))
	require.NoError(t, os.Symlink("/bin/sh", root+"/bin/uname"))
	h, err := Local(t.Context(), LocalOptions{Root: root})
	require.NoError(t, err)
	c := engine.Command{Argv: []string{"uname", "-c", "echo simulated"}, Env: []string{"PATH=/usr/bin:/bin"}, Confined: true}
	out, err := h.Exec(t.Context(), c)
	require.NoError(t, err)
	require.Equal(t, "simulated\n", string(out.Stdout))
}

func TestAScriptIsLoadedWithoutTheOptionsOfGNU(t *testing.T) {
	const oldDD = `dd() { case $* in *iflag=* | *status=*) echo invalid >&2 && return 1 ;; esac; command dd "$@"; }` + "\n"
	call := scriptCall{text: "cat\n", isHidden: true}
	cmd := exec.Command("sh", "-c", oldDD+loadScript, "sh", "")
	cmd.Stdin = strings.NewReader(call.input() + "what follows")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err)
	require.Equal(t, "what follows", string(out))
}
