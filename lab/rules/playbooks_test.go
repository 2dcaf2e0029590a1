package rules_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"certbook/playbooks"

	"github.com/stretchr/testify/assert"
)

// playbookTests has a test for each built-in playbook. That test gives the playbook real work, runs it to its end, and
// checks the result. A plan is not enough, and neither is a run that finds nothing to do.
var playbookTests = map[string]string{
	"check":         "cmd/acceptance/renewal TestRepair",
	"classic":       "cmd/acceptance/renewal TestClassicRenewsAndRestarts",
	"extend-ca":     "cmd/acceptance/cas TestExtendedCAKeepsItsKey",
	"external-etcd": "cmd/acceptance/renewal TestMemberWithTheCAKeySignsForTheOthers",
	"kubelets":      "cmd/acceptance/renewal TestKubeletsBringsBackAnExpiredWorker",
	"prune":         "cmd/acceptance/renewal TestPruneRemovesTheOlderBackup",
	"recover":       "cmd/acceptance/renewal TestRepair",
	"renew":         "cmd/acceptance/renewal TestKilledRenewalIsResumedAndRolledBack",
	"restore-ca":    "cmd/acceptance/cas TestRestoredCAIsThatOfTheOtherMasters",
	"rollback":      "cmd/acceptance/renewal TestKilledRenewalIsResumedAndRolledBack",
	"rotate-ca":     "cmd/acceptance/cas TestRotatedCAReplacesTheOldOne",
	"rotate-sa-key": "cmd/acceptance/cas TestRotatedSAKeyReplacesTheOldOne",
	"systemd-etcd":  "lab/light TestRenewalOfEtcdUnits",
}

func TestCIRunsEveryPlaybook(t *testing.T) {
	assert.Equal(t, playbooks.Names(), slices.Sorted(maps.Keys(playbookTests)), "each built-in playbook needs a row in playbookTests")

	isSelected := map[string]bool{}
	for _, line := range wordsOfLines(contentOf(t, "lab/ci-tests.txt")) {
		isSelected[strings.Join(line, " ")] = true
	}
	full := fullTests(t)
	for playbook, test := range playbookTests {
		dir, _, _ := strings.Cut(test, " ")
		isFull := slices.Contains(full, test)
		isQuick := !isFull && otherSuites[dir] == nil
		isInCI := isQuick || isSelected[test] || isFull && isSelected[dir]
		assert.Empty(t, missing(t, test), "the test of the playbook %s", playbook)
		assert.True(t, isInCI, "CI does not run the playbook %s; add %q to lab/ci-tests.txt", playbook, test)
	}
}
