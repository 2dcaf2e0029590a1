package fields

// This file finds where the API server does more, or less, than a manifest seems to say.

// Removed returns the fields that a change removes, and the lists that it shortens. It leaves out what the manifest
// clears itself, as with false or [], for which the API server stores nothing.
func Removed(old, changed, manifest Object) []Path {
	var paths []Path
	for _, d := range Differences(old, changed) {
		oldItems, _ := d.Old.([]any)
		newItems, _ := d.New.([]any)
		named, isCleared := lookUp(manifest, d.Path)
		isGone := d.New == nil && named == nil
		isShortened := len(newItems) > 0 && len(newItems) < len(oldItems)
		if !isCleared && (isGone || isShortened) {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// lookUp returns what a manifest has for a field, or nil. isCleared is set if a field above that one is null or empty.
func lookUp(manifest any, path Path) (value any, isCleared bool) {
	value = manifest
	for i, name := range path {
		if i > 0 && (isNull(value) || isEmpty(value)) {
			return nil, true
		}
		value = partOf(value, name)
	}
	return value, false
}

// partOf returns a field of a mapping or an item of a list, or nil.
func partOf(whole any, name string) any {
	if mapping, isMapping := whole.(Object); isMapping {
		return mapping[name]
	}
	items, _ := whole.([]any)
	for _, item := range items {
		for _, keys := range listKeys {
			if itemName(item, keys) == name {
				return item
			}
		}
	}
	return nil
}

// isEmpty reports whether a value is {} or [].
func isEmpty(value any) bool {
	mapping, isMapping := value.(Object)
	items, isList := value.([]any)
	return (isMapping || isList) && len(mapping)+len(items) == 0
}

// IgnoredNulls returns the fields that are null in a manifest, and that keep their content all the same. The API server
// merges a null into most mappings, and into the lists whose items have a key.
func IgnoredNulls(old, applied, manifest Object) []Path {
	return ignoredNulls(nil, With(old, Path{"status"}, nil), applied, manifest)
}

func ignoredNulls(path Path, old, applied, manifest any) []Path {
	if old == nil || applied == nil || manifest == nil {
		return nil
	}
	if isNull(manifest) {
		if hasParts := len(namesOf(split(path, applied))) > 0; hasParts {
			return []Path{path}
		}
		return nil
	}
	versions := split(path, old, applied, manifest)
	var paths []Path
	for _, name := range namesOf(versions) {
		inner := ignoredNulls(path.with(name), versions[0].values[name], versions[1].values[name], versions[2].values[name])
		paths = append(paths, inner...)
	}
	return paths
}
