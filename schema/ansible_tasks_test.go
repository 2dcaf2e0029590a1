package schema_test

import (
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestTaskOfAnsibleGetsAnExampleThatParses(t *testing.T) {
	for module, action := range map[string]string{
		"debug": "print", "command": "run-command", "shell": "run-command", "file": "run-command", "stat": "run-command",
		"copy": "copy-file", "ansible.builtin.copy": "copy-file", "fetch": "copy-file",
		"template": "write-file", "lineinfile": "write-file", "pause": "wait-for", "wait_for": "wait-for",
		"systemd": "restart-service", "archive": "backup-dir", "uri": "http-request", "k8s": "kube-object", "fail": "assert",
	} {
		t.Run(module, func(t *testing.T) {
			book, messages := firstDraft(t, draftWithStep("{name: a task, "+module+": x}"))
			require.Nil(t, book, "a task is not translated")
			require.Len(t, messages, 1, "the missing id and action are not worth errors")
			advice, example, _ := strings.Cut(messages[0], "; a step with "+action+" looks like this:\n    ")
			require.Contains(t, advice, `unknown key "`+module+`"; that is Ansible's; `)

			example, isComplete := strings.CutSuffix(example, "\n  'certbook actions "+action+"' lists its arguments")
			require.True(t, isComplete, messages[0])
			require.NotRegexp(t, "read_only|harmless", example, "people adapt the example to their own commands")
			pasted := draftWithStep(strings.ReplaceAll(example, "\n", "\n    "))
			book, err := schema.ParsePlaybook(&schema.Source{Name: "doc.yaml", Data: []byte(pasted)})
			require.NoError(t, err)
			require.Equal(t, action, book.Plays[0].Steps[0].Action.Value)
			require.NotEmpty(t, book.Plays[0].Steps[0].With)
		})
	}
}

func TestEachWrongKeyOfATaskIsReportedOnce(t *testing.T) {
	for step, want := range map[string][]string{
		"{set_fact: {a: 1}}":    {`^unknown key "set_fact"; that is Ansible's; variables never change.*OUTPUT$`},
		"{print: hello}":        {`^unknown key "print"; write action: print, and its arguments in with$`},
		"{renew-certs: {}}":     {`^unknown key "renew-certs"; write action: renew-certs, and`},
		"{loop: [a], debug: x}": {`^unknown key "loop"; that is Ansible's; write each$`, `^unknown key "debug"`},
		"{id: a, colour: red}":  {`^missing key "action"`, `^unknown key "colour"`},

		"{id: a, action: print, debug: x}": {`^unknown key "debug"; that is Ansible's; use print.*}$`},
	} {
		_, messages := firstDraft(t, draftWithStep(step))
		require.Len(t, messages, len(want), step)
		for i := range want {
			require.Regexp(t, want[i], messages[i], step)
		}
	}
}
