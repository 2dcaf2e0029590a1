package doubts

import (
	"reflect"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// warningsOf returns the warnings for a step that prints a message, in a playbook with the variable version.
func warningsOf(t *testing.T, keys string) string {
	text := "version: 1\nname: book\nplays:\n  - name: main\n    hosts: all\n    steps:\n      - {id: say, action: print, " + keys + "}\n"
	book, err := schema.ParsePlaybook(&schema.Source{Name: "book.yaml", Data: []byte(text)})
	require.NoError(t, err)

	var warnings []string
	checker := Checker{
		Inventory: &schema.Inventory{},
		Values:    func(variable string) []any { return map[string][]any{"version": {"v1.9.0"}}[variable] },
		Ignores:   func(schema.Pos) bool { return false },
		Report:    func(doubt schema.Diagnostic) { warnings = append(warnings, doubt.Message) },
	}
	checker.Step(book.Steps()[0], []schema.Field{{Name: "message", Type: reflect.TypeFor[string]()}}, false)
	return strings.Join(warnings, "\n")
}

func TestVersionsThatAreOrderedAsTextsGetAWarning(t *testing.T) {
	assert.Contains(t, warningsOf(t, `when: vars.version >= "v1.28.4"`), "compares texts by the alphabet")
	assert.Contains(t, warningsOf(t, `when: vars.version >= "1.28"`), "compares texts by the alphabet")
	assert.Empty(t, warningsOf(t, `when: vars.version == "v1.28.4"`))
	assert.Empty(t, warningsOf(t, `when: vars.version >= "vanilla"`))
}

func TestMisspelledKeyOfAnItemGetsAWarning(t *testing.T) {
	const items = `each: [{service: a}, {servcie: b}], `
	const warning = `the step does not read the key "servcie" of this item; did you mean "service"?`
	assert.Contains(t, warningsOf(t, items+`with: {message: "${item?.service}"}`), warning)
	assert.Contains(t, warningsOf(t, items+`when: item.service != nil`), warning)
	assert.Empty(t, warningsOf(t, items+`with: {message: "${item.service ?? item.servcie}"}`))
	assert.Empty(t, warningsOf(t, items+`with: {message: "Set item.service first."}`))
}
