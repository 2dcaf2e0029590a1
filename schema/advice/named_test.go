package advice_test

import (
	"os/exec"
	"strings"
	"testing"

	"certbook/schema/advice"
	"certbook/schema/display"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func scopeUnderSudo(t *testing.T) *advice.Scope {
	t.Setenv("SUDO_USER", "ops")
	t.Setenv("SUDO_COMMAND", "/usr/bin/certbook run")
	return new(advice.Scope{Hosts: []string{"-i", "inv.yaml"}, RunDir: "runs"}.ForUser())
}

func TestTextCompletesCommands(t *testing.T) {
	scope := scopeUnderSudo(t)
	unreadable := display.Errorf("%s cannot be read: %s; run 'certbook check'", "ca.crt", "no such file")
	const completed = "ca.crt cannot be read: no such file; run 'sudo certbook check -i inv.yaml --run-dir runs'"
	for text, want := range map[string]string{
		unreadable.Error(): completed,
		"m1: survey: " + unreadable.Error() + "\nm2: down":                            "m1: survey: " + completed + "\nm2: down",
		display.Message("warning: %s", unreadable):                                    "warning: " + completed,
		display.Errorf("%w\nnext: wait", unreadable).Error():                          completed + "\nnext: wait",
		advice.Resume("R").After("finish it").String():                                "finish it: sudo certbook resume R",
		"sa is no CA; 'certbook run rotate-sa-key' replaces it":                       "sa is no CA; 'sudo certbook run rotate-sa-key -i inv.yaml --run-dir runs' replaces it",
		display.Message("on that master: sudo certbook check; journalctl -u kubelet"): "on that master: sudo certbook check; journalctl -u kubelet",

		// A flag is not given twice.
		display.Message("an earlier run of %s was interrupted here and must be finished first: 'certbook resume %s'", "renew", "R --run-dir other"): "an earlier run of renew was interrupted here and must be finished first: 'sudo certbook resume R --run-dir other'",
		display.Message("run 'certbook check -i INVENTORY' with an inventory of all masters, which 'certbook init' writes"):                         "run 'sudo certbook check -i INVENTORY --run-dir runs' with an inventory of all masters, which 'sudo certbook init' writes",
	} {
		assert.Equal(t, want, scope.Text(display.English, text))
		assert.Equal(t, text, (*advice.Scope)(nil).Text(display.English, text))
	}
	korean := scope.Text(display.Korean, unreadable.Error())
	assert.Contains(t, korean, "'sudo certbook check -i inv.yaml --run-dir runs'")
	assert.NotContains(t, korean, "cannot be read")
}

func TestTextLeavesOtherTexts(t *testing.T) {
	scope := scopeUnderSudo(t)
	check := advice.Check().Command()
	for _, text := range []string{
		"ask Ann before you type 'certbook run'",
		"certbook run --set mine=true",
		display.Verbatim("the script says: " + check),
		display.Message("warning: %s", display.Verbatim("not today; run 'certbook check'")),
	} {
		assert.Equal(t, text, scope.Text(display.English, text))
	}
}

func TestNamedCommandSurvivesAShell(t *testing.T) {
	const inventory = `Ann's "new" $HOME/[a] 재고.yaml`
	scope := advice.Scope{Hosts: []string{"-i", inventory}, Without: "!m3"}
	text := scope.Text(display.English, display.Message("'certbook check' shows what repairs it"))
	command := strings.TrimSuffix(strings.TrimPrefix(text, "'"), "' shows what repairs it")
	out, err := exec.Command("sh", "-c", `printf '%s\n' `+command).Output()
	require.NoError(t, err)
	require.Equal(t, "certbook\ncheck\n-i\n"+inventory+"\n--limit\n!m3\n", string(out))
}

func TestMessageWithoutTranslationGetsSudoAndFlags(t *testing.T) {
	scope := scopeUnderSudo(t)
	text := display.Message("nobody has translated %s; run 'certbook check', and then: %s", "this", advice.Resume("R").Command())
	const want = "nobody has translated this; run 'sudo certbook check -i inv.yaml --run-dir runs', and then: sudo certbook resume R"
	assert.Equal(t, want, scope.Text(display.English, text))
	assert.Equal(t, want, scope.Text(display.Korean, text))
	assert.NotEmpty(t, display.Phrases(text), "another process can complete it too")
}
