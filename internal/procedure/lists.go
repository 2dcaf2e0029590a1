package procedure

import "slices"

// without returns a new list that lacks some items.
func without(list []string, unwanted ...string) []string {
	return except(list, among(unwanted))
}

func among(list []string) func(string) bool {
	return func(item string) bool { return slices.Contains(list, item) }
}

// except returns a new list without the items that match.
func except[T any](list []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), matches)
}

// only returns a new list with the items that match.
func only[T any](list []T, matches func(T) bool) []T {
	return except(list, func(item T) bool { return !matches(item) })
}

// mapped returns a new list with the result of a function for each item.
func mapped[From, To any](list []From, change func(From) To) (changed []To) {
	for _, item := range list {
		changed = append(changed, change(item))
	}
	return changed
}
