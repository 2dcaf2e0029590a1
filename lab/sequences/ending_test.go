//go:build linux && full

package sequences

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Rule 8 of the search: the check and the runs of a repair agree. So a repair that does not end with 0 has a next
// step, that is no step which it has just taken, and it reports nothing that a fresh check would not.

// repairDocument is what 'certbook repair -o json' prints.
type repairDocument struct {
	Outcome string
	Steps   []struct {
		shownStep
		Outcome string
	}
	Check checkDocument
}

// checkDocument is what 'certbook check -o json' prints.
type checkDocument struct {
	Hosts []struct {
		Host     string
		Findings []struct{ Code string }
	}
	Route []shownStep
}

// findings returns the codes of the findings, each with its host.
func (d checkDocument) findings() []string {
	var all []string
	for _, host := range d.Hosts {
		for _, finding := range host.Findings {
			all = append(all, finding.Code+" on "+host.Host)
		}
	}
	return all
}

// endsWithRun reports whether the last step has not succeeded. The check in the document is then from before that step.
func (d repairDocument) endsWithRun() bool {
	return len(d.Steps) > 0 && !slices.Contains([]string{"changed", "not-due", "postponed"}, d.Steps[len(d.Steps)-1].Outcome)
}

// adviceAfterRun matches the ways in which a repair says what to do after a run that has not succeeded.
var adviceAfterRun = regexp.MustCompile(`What to do|(?m:^next: )|certbook [a-z]|--break-lock`)

// requireSoundEnding checks rule 8 for a repair that has ended by itself.
func (c *cluster) requireSoundEnding(s *step, document string, flags []string) {
	c.Helper()
	var ended repairDocument
	c.expect(json.Unmarshal([]byte(document), &ended) == nil, "rule 8: the repair has not checked the cluster:\n%s", s.errors)
	if ended.endsWithRun() {
		lastRun := s.errors[strings.LastIndex(s.errors, "\n==> ")+1:]
		lastRun = strings.ReplaceAll(lastRun, "and 'certbook kubeconfig", "") // The line about copies is no next step.
		c.expect(adviceAfterRun.MatchString(lastRun), "rule 8: the repair has failed without a next step:\n%s", s.errors)
		return
	}
	route := ended.Check.Route
	c.expect(s.exit == 0 || len(route) > 0, "rule 8: the repair has ended with %d, and without a next step:\n%s", s.exit, s.errors)
	for _, taken := range ended.Steps {
		isAdvisedAgain := len(route) > 0 && route[0].Kind == taken.Kind && route[0].Advice == taken.Advice
		c.expect(!isAdvisedAgain || ended.Outcome == "postponed", "rule 8: a step has not removed its finding:\n%s", s.errors)
	}
	if reported := ended.Check.findings(); len(reported) > 0 {
		fresh := c.freshFindings(flags)
		for _, finding := range reported {
			c.expect(slices.Contains(fresh, finding), "rule 8: the repair has ended with %s, but a check finds %q:\n%s", finding, fresh, s.errors)
		}
	}
}

// freshFindings checks the cluster, with the limit that is among the flags of a repair.
func (c *cluster) freshFindings(flags []string) []string {
	c.Helper()
	limit := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return !strings.HasPrefix(flag, "--limit=") })
	check := c.ask(slices.Concat([]string{"check", "-o", "json"}, c.site(), limit)...)
	var document checkDocument
	c.expect(json.Unmarshal([]byte(check.output), &document) == nil, "rule 8: the check has failed:\n%s", check.output+check.errors)
	return document.findings()
}
