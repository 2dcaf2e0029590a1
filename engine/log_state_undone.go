package engine

import "slices"

// undoneSpan is the time between a change and its rollback. What steps have seen in that time is no longer true.
type undoneSpan struct{ changedAt, undoneAt int }

// undoneSpans are sorted by their beginnings, and also by their ends.
type undoneSpans []undoneSpan

// add records the latest rollback. Its span replaces those that lie within it, which keeps the list sorted.
func (spans *undoneSpans) add(changedAt, now int) {
	*spans = append(spans.begunBefore(changedAt), undoneSpan{changedAt, now})
}

// contain reports whether a time lies within one of the spans.
func (spans *undoneSpans) contain(at int) bool {
	begun := spans.begunBefore(at)
	return len(begun) > 0 && at < begun[len(begun)-1].undoneAt
}

func (spans *undoneSpans) begunBefore(at int) undoneSpans {
	count, _ := slices.BinarySearchFunc(*spans, at, func(s undoneSpan, at int) int { return s.changedAt - at })
	return (*spans)[:count]
}
