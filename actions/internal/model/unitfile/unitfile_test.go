package unitfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/actions/kube/input"
)

func TestTheWordsAndVariablesOfAUnitAreLimited(t *testing.T) {
	require.Len(t, Words(strings.Repeat("a ", MaxWords+1)), MaxWords)

	var s Service
	for i := range MaxWords + 1 {
		s.set(fmt.Sprintf("A%d=x", i))
	}
	require.Len(t, s.Variables, MaxWords)

	s = Service{Variables: map[string]string{"HALF": strings.Repeat("x", input.MaxFile/2)}}
	require.NotEmpty(t, s.value("HALF"))
	require.NotEmpty(t, s.value("HALF"))
	require.Empty(t, s.value("HALF"))
}
