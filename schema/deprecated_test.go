package schema_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"certbook/schema"
)

func TestFirstBatchForOlderPrograms(t *testing.T) {
	for _, c := range []struct {
		serial schema.Serial
		text   string
		size   int // of ten hosts
	}{
		{schema.Serial{}, "all", 10},
		{schema.Serial{Count: 3}, "3", 3},
		{schema.Serial{Percent: 50}, "50%", 5},
		{schema.Serial{Percent: 1}, "1%", 1},
		{schema.Serial{Percent: 100}, "all", 10},
		{schema.Serial{Sizes: []schema.Amount{{Count: 2}, {Count: 5}}}, "2", 2},
	} {
		require.Equal(t, c.text, c.serial.String())
		require.Equal(t, c.size, c.serial.Size(10), c.text)
	}
}

func TestOlderProgramsSeeTheFirstSizeOfAList(t *testing.T) {
	p, err := schema.ParsePlaybook(source("version: 1\nname: p\nplays: [{name: a, hosts: all, serial: [2, 5], steps: []}]\n"))
	require.NoError(t, err)
	require.Equal(t, 2, p.Plays[0].Serial.Count)
}

func TestCheckJSONSchemaComparesAFile(t *testing.T) {
	current, err := schema.JSONSchema(schema.KindFleet, nil)
	require.NoError(t, err)
	files(t, map[string]string{"current": string(current), "old": "{}"})
	require.NoError(t, schema.CheckJSONSchema("current", schema.KindFleet, nil))
	require.ErrorContains(t, schema.CheckJSONSchema("old", schema.KindFleet, nil), "generate it again")
	require.ErrorContains(t, schema.CheckJSONSchema("missing", schema.KindFleet, nil), "no such file")
	require.ErrorContains(t, schema.CheckJSONSchema("current", "recipe", nil), "unknown kind")
}
