package playbooks

import (
	"maps"
	"slices"
	"testing"

	"certbook/internal/procedure"
	"certbook/playbooks/internal/parsed"

	"github.com/stretchr/testify/require"
)

func TestAdviceKnowsAllBuiltInVariables(t *testing.T) {
	for _, name := range Names() {
		book, err := parsed.Playbook(name, Source)
		require.NoError(t, err)
		if procedure.HasProcedure(name) {
			require.Subset(t, procedure.BuiltInVariables(name), slices.Collect(maps.Keys(book.Vars)),
				"add the new variable of %s to internal/procedure/variables.go", name)
		}
	}
}
