//go:build full

// Package slips_test makes one typing mistake at a time in the documents of the manual and in the examples. Each must
// be refused, get a warning, or leave the plan as it is, unless no program could tell it from what somebody means.
// It only uses what release 0.8.0 has too, so a copy of this directory can count the slips there.
package slips_test

import (
	"flag"
	"hash/crc32"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	seed    = flag.Uint64("seed", 1, "the seed that chooses the slips")
	perKind = flag.Int("per-kind", 0, "how many slips of each kind every document gets; with 0, it gets two slips in all")
)

func TestSlips(t *testing.T) {
	counts := map[string]int{}
	for _, d := range documents(t) {
		if showsMistakes := strings.HasPrefix(d.name, "docs/reference/contract.md"); showsMistakes {
			continue
		}
		valid := d.lint(t, d.text)
		if valid.err != nil {
			t.Logf("left out: %s: %.150q", d.name, valid.err)
			continue
		}
		assert.NotRegexp(t, `warning: \S*document\.yaml`, valid.warnings, "%s has no slip", d.name)
		counts["documents"]++
		for _, s := range chooseSlips(d) {
			verdict := judge(d, s, valid, d.lint(t, s.apply(d.text)))
			counts["slips"]++
			counts[verdict]++
			if verdict == missed {
				t.Errorf("missed: %s:%s", d.name, s)
			} else if strings.HasPrefix(verdict, "valid") {
				t.Logf("%s: %s:%s", verdict, d.name, s)
			}
		}
	}
	t.Log(counts)
	require.Greater(t, counts["documents"], 50)
}

// chooseSlips gives each document its own random numbers, so that an edit of one does not change the slips of others.
func chooseSlips(d document) []slip {
	random := rand.New(rand.NewPCG(*seed, uint64(crc32.ChecksumIEEE([]byte(d.text)))))
	slips := slipsIn(d.text, max(*perKind, 1), random)
	if *perKind > 0 {
		return slips
	}
	random.Shuffle(len(slips), func(i, j int) { slips[i], slips[j] = slips[j], slips[i] })
	return slips[:2]
}

const missed = "missed"

func judge(d document, s slip, valid, slipped linted) string {
	switch {
	case slipped.err != nil:
		return "refused"
	case hasNewWarning(valid, slipped):
		return "warned"
	case slipped.plan == valid.plan && !dropsNegation(d, s):
		return "same plan"
	}
	if reason := whyUnnoticeable(d, s); reason != "" {
		return "valid: " + reason
	}
	return missed
}

var position = regexp.MustCompile(`:\d+:\d+`)

// hasNewWarning ignores positions, because a slip moves what follows it in its line.
func hasNewWarning(valid, slipped linted) bool {
	linesOf := func(l linted) []string { return strings.Split(position.ReplaceAllString(l.warnings, ""), "\n") }
	known := linesOf(valid)
	return slices.ContainsFunc(linesOf(slipped), func(line string) bool { return !slices.Contains(known, line) })
}
