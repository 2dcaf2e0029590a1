package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// slowestShown is how many tests printSlowest lists.
const slowestShown = 10

// printSlowest lists the tests that have taken longest. It takes the seconds of all tests and subtests, by their
// packages and names.
func printSlowest(w io.Writer, seconds map[string]float64) {
	total := withSubtests(seconds)
	maps.DeleteFunc(total, func(_ string, s float64) bool { return s == 0 })
	if len(total) == 0 {
		return
	}
	slowestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(total[b], total[a]), cmp.Compare(a, b)) }
	keys := slices.SortedFunc(maps.Keys(total), slowestFirst)
	fmt.Fprintln(w, "The slowest tests; the times of parallel subtests are added up:")
	for _, key := range keys[:min(len(keys), slowestShown)] {
		fmt.Fprintf(w, "%13.1fs  %s\n", total[key], key)
	}
}

// withSubtests returns the seconds of each top-level test. The time that go test reports for a test includes its
// sequential subtests, but not the parallel ones. So a test counts for at least the sum of its subtests.
func withSubtests(seconds map[string]float64) map[string]float64 {
	ofSubtests, total := map[string]float64{}, map[string]float64{}
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(seconds))) { // In this order, each subtest comes before its parent.
		took := max(seconds[key], ofSubtests[key])
		if parent, isSubtest := parentOf(key, seconds); isSubtest {
			ofSubtests[parent] += took
		} else {
			total[key] = took
		}
	}
	return total
}

// parentOf returns the test that has started a subtest. The name of a subtest may itself contain slashes.
func parentOf(key string, known map[string]float64) (parent string, found bool) {
	for end := strings.LastIndex(key, "/"); end >= 0; end = strings.LastIndex(key[:end], "/") {
		if _, found := known[key[:end]]; found {
			return key[:end], true
		}
	}
	return "", false
}
