package engine_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlaysThatMayBeEmpty(t *testing.T) {
	w := newWorld()
	require.NoError(t, w.run(t, `plays:
- {name: none, hosts: [absent, "!m1"], may_be_empty: true, steps: [{id: a, action: put, with: {key: a}}]}
- {name: some, hosts: [absent, m2], may_be_empty: true, steps: [{id: b, action: put, with: {key: b}}]}
`).Err)
	require.Equal(t, map[string]string{"m2/b": "done"}, w.keys)

	_, err := compiler(t, "plays: [{name: p, hosts: absent, may_be_empty: true, steps: [{id: a, action: put, with: {kye: a}}]}]\n").Compile()
	require.ErrorContains(t, err, "kye", "its steps are checked all the same")
}
