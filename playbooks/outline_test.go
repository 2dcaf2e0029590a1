package playbooks

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

func TestOutlineOfRenewNamesEveryStep(t *testing.T) {
	src, err := Source("renew")
	require.NoError(t, err)
	book, err := schema.ParsePlaybook(src)
	require.NoError(t, err)
	text := string(src.Data)
	var ids []string
	for _, step := range book.Steps() {
		ids = append(ids, step.ID.Value)
	}

	var named []string
	previous := -1
	basicSteps := regexp.MustCompile(`(?m)^#   (\d)  (\w+) +(\S+) +(\S+) *(.*)$`).FindAllStringSubmatch(text, -1)
	require.Len(t, basicSteps, 7)
	for _, row := range basicSteps {
		number, id, action, file, variables := row[1], row[2], row[3], row[4], row[5]
		included, err := files.ReadFile("steps/" + file)
		require.NoError(t, err)
		require.Contains(t, string(included), "- id: "+id+"\n")
		at := slices.Index(ids, id)
		require.Greater(t, at, previous, "%s is missing or out of order", id)
		step := book.Steps()[at]
		require.Equal(t, action, step.Action.Value)
		require.Regexp(t, `# Step `+number+` of a renewal: .*\n( +#.*\n)* +- id: `+id+`\n`, text)
		var expressions []string
		if step.When != nil {
			expressions = append(expressions, step.When.Value)
		}
		for _, argument := range step.With {
			expressions = append(expressions, argument.Node.Value)
		}
		for variable := range strings.FieldsSeq(strings.ReplaceAll(variables, ",", "")) {
			require.Regexp(t, `vars\.`+variable+`\b`, strings.Join(expressions, " "), id)
		}
		named, previous = append(named, id), at
	}

	_, others, _ := strings.Cut(text, "first reading:\n#\n")
	others, _, _ = strings.Cut(others, "\n#\n")
	const purposeWidth = len("#   an external CA  ")
	for line := range strings.Lines(others) {
		named = append(named, strings.Fields(strings.ReplaceAll(line[purposeWidth:], ",", ""))...)
	}
	require.ElementsMatch(t, ids, named)
}

// The comment is on the line of the include, so the printed playbook has the steps in place of both.
func TestIncludesOfRenewNameTheirActions(t *testing.T) {
	text, err := files.ReadFile("renew.yaml")
	require.NoError(t, err)
	printed, err := Source("renew")
	require.NoError(t, err)

	includes := regexp.MustCompile(`- include: (\S+) +(# .+: (.+))`).FindAllStringSubmatch(string(text), -1)
	require.NotEmpty(t, includes)
	require.Len(t, includes, strings.Count(string(text), "include: "), "each include needs a comment: # PURPOSE: ACTION, ACTION")
	actionLine := regexp.MustCompile(`(?m)^    action: (\S+)`)
	for _, include := range includes {
		file, comment, named := include[1], include[2], include[3]
		steps, err := files.ReadFile(file)
		require.NoError(t, err)
		var actions []string
		for _, line := range actionLine.FindAllStringSubmatch(string(steps), -1) {
			if !slices.Contains(actions, line[1]) {
				actions = append(actions, line[1])
			}
		}
		require.Equal(t, strings.Join(actions, ", "), named, file)
		require.NotContains(t, string(printed.Data), comment)
	}
}
