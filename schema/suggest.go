package schema

import (
	"slices"
	"strconv"
	"strings"
)

// Suggest returns `; did you mean "x"?` for the candidate most similar to name, and for those that
// begin with name. The result is "" if there are none.
func Suggest(name string, candidates []string) string {
	const shortestBeginning, mostShown = 4, 5
	var quoted []string
	similar := mostSimilar(name, candidates)
	if similar != "" {
		quoted = append(quoted, strconv.Quote(similar))
	}
	for _, c := range candidates {
		beginsWithName := len(name) >= shortestBeginning && strings.HasPrefix(c, name)
		if beginsWithName && !slices.Contains(quoted, strconv.Quote(c)) {
			quoted = append(quoted, strconv.Quote(c))
		}
		if len(quoted) > mostShown {
			quoted[mostShown] = "another one that begins so"
			break
		}
	}
	switch last := len(quoted) - 1; last {
	case -1:
		return ""
	case 0:
		return "; did you mean " + quoted[0] + "?"
	default:
		return "; did you mean " + strings.Join(quoted[:last], ", ") + " or " + quoted[last] + "?"
	}
}

// maxComparedName is the length of the longest name that is compared with others. The work grows with its square.
const maxComparedName = 100

// mostSimilar returns the candidate that differs least from name, or "" if none is similar.
func mostSimilar(name string, candidates []string) string {
	if len(name) > maxComparedName {
		return ""
	}
	maxDistance := max(1, len(name)/3)
	best, bestDistance := "", maxDistance+1
	for _, c := range candidates {
		if len(c) > 2*len(name)+2 { // The distance would be too large in any case.
			continue
		}
		if d := distance(strings.ToLower(name), strings.ToLower(c)); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}

// Misspelt returns the candidate of which name is almost certainly a misspelling, or
// "".
func Misspelt(name string, candidates []string) string {
	if len(name) > maxComparedName {
		return ""
	}
	maxDistance := min(2, len(name)/4)
	for _, c := range candidates {
		if distance(strings.ToLower(name), strings.ToLower(c)) <= maxDistance {
			return c
		}
	}
	return ""
}

// distance returns the number of insertions, deletions, replacements and swaps of
// adjacent characters that turn a into b.
func distance(a, b string) int {
	rows := make([][]int, len(a)+1) // rows[i][j] is the distance between a[:i] and b[:j].
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			deleted := rows[i-1][j] + 1
			inserted := rows[i][j-1] + 1
			replaced := rows[i-1][j-1] + cost
			rows[i][j] = min(deleted, inserted, replaced)
			if endsSwapped(a[:i], b[:j]) {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}

// endsSwapped reports whether a ends with the last two characters of b, in the opposite order.
func endsSwapped(a, b string) bool {
	if len(a) < 2 || len(b) < 2 {
		return false
	}
	return a[len(a)-1] == b[len(b)-2] && a[len(a)-2] == b[len(b)-1]
}
