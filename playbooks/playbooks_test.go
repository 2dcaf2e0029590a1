package playbooks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"certbook/schema"

	"github.com/stretchr/testify/require"
)

// TestIncluded compares the text that Source puts together with what include makes of the files.
func TestIncluded(t *testing.T) {
	steps := func(src *schema.Source, err error) (list []string) {
		require.NoError(t, err)
		book, err := schema.ParsePlaybook(src)
		require.NoError(t, err)
		for _, play := range book.Plays {
			for _, s := range play.Steps {
				step := fmt.Sprint(play.Name.Value, " ", s.ID.Value, " ", s.When, " ", s.With)
				for written, id := range s.ID.Pos.Source.StepIDs { // The compiler does this for a file that is included with a name.
					step = strings.ReplaceAll(step, "steps."+written+".", "steps."+id+".")
				}
				list = append(list, step)
			}
			for _, place := range play.Places {
				list = append(list, fmt.Sprint(place.Name, " ", place.Previous, " ", place.When, " ", place.With))
			}
		}
		for _, name := range slices.Sorted(maps.Keys(book.Vars)) {
			list = append(list, fmt.Sprint(name, " ", book.Vars[name].Default, " ", book.Vars[name].About))
		}
		return list
	}
	for _, name := range Names() {
		require.Equal(t, steps(schema.ReadSource(name+".yaml")), steps(Source(name)), name)
	}
}

func TestSeedIsClassic(t *testing.T) {
	books := map[string]*schema.Playbook{}
	for _, name := range []string{"seed", "classic"} {
		src, err := Source(name)
		require.NoError(t, err)
		books[name], err = schema.ParsePlaybook(src)
		require.NoError(t, err)
		require.Equal(t, name, books[name].Name.Value)
	}
	require.Len(t, books["seed"].Steps(), len(books["classic"].Steps()))
}
