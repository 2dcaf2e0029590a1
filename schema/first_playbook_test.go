package schema_test

import (
	"testing"

	"certbook/schema"

	"github.com/hashicorp/go-multierror"
	"github.com/stretchr/testify/require"
)

// firstDraft parses a playbook that has mistakes. The playbook is nil unless enough of it is left to compile it.
func firstDraft(t *testing.T, text string) (book *schema.Playbook, messages []string) {
	t.Helper()
	book, err := schema.ParsePlaybook(&schema.Source{Name: "doc.yaml", Data: []byte(text)})
	var all *multierror.Error
	require.ErrorAs(t, err, &all)
	for _, one := range all.Errors {
		var diagnostic *schema.Diagnostic
		require.ErrorAs(t, one, &diagnostic)
		messages = append(messages, diagnostic.Message)
	}
	return book, messages
}

// draftWithStep returns a playbook with one step, which begins at line 7, column 9.
func draftWithStep(step string) string {
	return "version: 1\nname: mine\nplays:\n  - name: mine\n    hosts: all\n    steps:\n      - " + step + "\n"
}

func TestStepsAreReadDespiteAWrongOutline(t *testing.T) {
	const (
		steps   = "[{id: a, action: print}]"
		outline = "version: 1\nname: mine\nplays:\n"
		ansible = "^this looks like a playbook of Ansible; a playbook has its steps below plays:"
		single  = "^this is a single play; a playbook has its steps below plays:"
		tasks   = `^unknown key "tasks"; that is Ansible's; write steps$`
	)
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"a play":                {"{name: p, hosts: all, steps: " + steps + "}", []string{single}},
		"a play with a version": {"{version: 1, name: p, hosts: all, steps: " + steps + "}", []string{single}},
		"a list of plays":       {"- {name: p, hosts: all, tasks: " + steps + "}", []string{ansible, tasks}},
		"no version and names":  {"plays: [{hosts: all, steps: " + steps + "}]", []string{"missing", "missing", "missing"}},
		"tasks in a later play": {
			outline + "- {name: p, hosts: all, steps: " + steps + "}\n- {name: q, hosts: all, tasks: [{id: b, action: print}]}",
			[]string{tasks},
		},
		"tasks beside steps": {outline + "- {name: p, hosts: all, tasks: [], steps: " + steps + "}", []string{tasks}},
	} {
		t.Run(name, func(t *testing.T) {
			book, messages := firstDraft(t, c.text)
			require.Len(t, messages, len(c.want))
			for i, want := range c.want {
				require.Regexp(t, want, messages[i])
			}
			require.NotNil(t, book)
			require.Equal(t, "a", book.Plays[0].Steps[0].ID.Value)
		})
	}
}

func TestListWithoutAPlayIsNotTakenForAnsible(t *testing.T) {
	for _, text := range []string{"- {hosts: all}", "- {steps: []}"} {
		book, messages := firstDraft(t, text)
		require.Nil(t, book, text)
		require.NotContains(t, messages[0], "looks like a playbook", text)
	}
	_, messages := firstDraft(t, "- {hosts: all, roles: [common]}")
	require.Contains(t, messages[0], "looks like a playbook of Ansible")
}

func TestStepWithAMistakeIsKeptIfItHasAnAction(t *testing.T) {
	book, messages := firstDraft(t, draftWithStep("{action: print, when: run.dry}"))
	require.Equal(t, []string{`missing key "id"`}, messages)
	require.Equal(t, "step_7_9", book.Plays[0].Steps[0].ID.Value)
	require.Equal(t, "run.dry", book.Plays[0].Steps[0].When.Value)

	book, messages = firstDraft(t, draftWithStep("{id: a, action: print, when: {a: b}}"))
	require.Len(t, messages, 1)
	require.Equal(t, "a", book.Plays[0].Steps[0].ID.Value)
	require.Nil(t, book.Plays[0].Steps[0].When, "the compiler would report it again")

	book, messages = firstDraft(t, draftWithStep("{id: a}"))
	require.Equal(t, []string{`missing key "action"`}, messages)
	require.Nil(t, book)
}

func TestStepKnowsWhetherItSetsATimeout(t *testing.T) {
	for step, line := range map[string]int{"{id: a, action: print, timeout: 10m}": 7, "{id: a, action: print}": 0} {
		book, err := schema.ParsePlaybook(&schema.Source{Name: "doc.yaml", Data: []byte(draftWithStep(step))})
		require.NoError(t, err)
		require.Equal(t, line, book.Plays[0].Steps[0].TimeoutPos.Line, step)
	}
}
