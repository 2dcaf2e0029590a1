//go:build full

package rules_test

import (
	"maps"
	"slices"
	"testing"
)

// TestEveryMessageIsInKorean only has to pass before a release, so that a contributor needs no Korean. Until then,
// a text without a translation is printed in English.
func TestEveryMessageIsInKorean(t *testing.T) {
	translated := translations(t)
	for dir, used := range textsToTranslate(t) {
		for _, text := range slices.Sorted(maps.Keys(used)) {
			if translated[dir][text] == "" {
				t.Errorf("%s/%s: add %q", koreanFiles, dir, text)
			}
		}
	}
}
