package language

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDurationsAreComparedByLength(t *testing.T) {
	minutes := map[string]int{"0": 0, "0s": 0, "90m": 90, "1.5h": 90, "24h": 1440, "1d": 1440, "5d": 7200, "30d": 43200}
	env := values()
	for left, a := range minutes {
		env["vars"].(map[string]any)["own"] = left
		for right, b := range minutes {
			for form, want := range map[string]bool{
				"< %q": a < b, "<= %q": a <= b, "> %q": a > b, ">= %q": a >= b,
				"== %q": a == b, "!= %q": a != b, "in ['x', %q]": a == b, "not in [%q]": a != b,
			} {
				text := "vars.own " + fmt.Sprintf(form, right)
				got, err := compiled(t, text).EvalBool(env)
				require.NoError(t, err)
				require.Equal(t, want, got, "%s, with %s", text, left)
			}
		}
	}
}

func TestMistypedDurationHasNoOrder(t *testing.T) {
	env := values()
	env["vars"].(map[string]any)["own"] = "30d"
	for _, typo := range []string{"5 days", "5days", "5"} {
		for _, form := range []string{"vars.own > %q", "%q <= vars.own"} {
			_, err := compiled(t, fmt.Sprintf(form, typo)).EvalBool(env)
			require.ErrorContains(t, err, "write durations like 5d")
		}
	}
}

func TestJSONIsOnlyComparedWithItsOwnType(t *testing.T) {
	oneOfEachType := []string{`3`, `"3"`, `true`, `[3]`, `{"a": 3}`}
	for _, form := range []string{
		`fromJSON('%s') == %s`, `!(fromJSON('{"a": %s}')?.a != %s)`, `fromJSON('%s') in [%s]`,
		`let v = fromJSON('%s'); %s == v`, `any(fromJSON('[%s]'), # == %s)`, `%s in fromJSON('[%s]')`,
	} {
		for _, a := range oneOfEachType {
			for _, b := range oneOfEachType {
				text := fmt.Sprintf(form, a, b)
				got, err := compiled(t, text).EvalBool(values())
				if a == b {
					require.NoError(t, err)
					require.True(t, got, text)
				} else {
					require.ErrorContains(t, err, "convert one of them", text)
				}
			}
		}
	}
}

func TestOtherComparisonsKeepTheirMeaning(t *testing.T) {
	for _, text := range []string{
		`fromJSON('3.0') == 3`, `fromJSON('{}').a == nil`, `fromJSON('{}').a != "x"`, `fromJSON('3') in ["3", 3]`,
		`"a" in fromJSON('{"a": 1}')`, `1 not in fromJSON('[]')`, `fromJSON('200') in 200..299`,
		`vars.own > steps.x.have`, `1 < steps.x.count < vars.n`, `[1, "a"][0] != vars.own`, `host.name in hosts`,
		`count(values(hosts), .name == host.name) == 1`, `duration("1d") > duration("2h")`,
		`sortBy(["30d", "5d"], duration(#))[0] == "5d"`, `"0" < "1.2"`, `"1d" != "1a"`, `"30d" > ""`,
	} {
		got, err := compiled(t, text).EvalBool(values())
		require.NoError(t, err)
		require.True(t, got, text)
	}
}
