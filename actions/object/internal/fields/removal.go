package fields

import (
	"reflect"
	"slices"
)

// This file makes a null in a manifest remove its field.
//
// A server-side apply does that for few fields. It ignores the null for most mappings and lists, and it makes an empty
// string or a 0 of one that stands for a label or a limit. Other fields rightly have a value afterwards, because the API
// server gives them a default. Only a dry run of their removal tells these cases apart.

// UnmetNulls returns the fields that are null in a manifest, and have a value after a server-side apply.
func UnmetNulls(applied, manifest Object) []Path {
	return unmetNulls(nil, With(Content(applied), Path{"status"}, nil), manifest)
}

func unmetNulls(path Path, applied, manifest any) []Path {
	if applied == nil || isNull(applied) || !HasNull(manifest) {
		return nil
	}
	if isNull(manifest) {
		return []Path{path}
	}
	var paths []Path
	for _, name := range partsInManifest(path, applied, manifest) {
		paths = append(paths, unmetNulls(path.with(name), partOf(applied, name), partOf(manifest, name))...)
	}
	return paths
}

// partsInManifest returns the names of the fields or items that a value of a manifest has.
func partsInManifest(path Path, applied, manifest any) []string {
	if versions := split(path, applied, manifest); versions != nil {
		return versions[1].names
	}
	appliedItems, _ := applied.([]any)
	items, _ := manifest.([]any)
	if len(appliedItems) != len(items) {
		return nil
	}
	var names []string
	for index := range items { // The list was replaced as a whole.
		names = append(names, nameByIndex(index))
	}
	return names
}

// WithNullsInData returns the manifest of a Secret with a null in its data for each key to remove, because the keys are
// stored there. As in the API server, stringData overrides data. applied is the result of a server-side apply.
func WithNullsInData(manifest, applied Object) Object {
	texts, _ := manifest["stringData"].(Object)
	if isNull(manifest["data"]) && len(texts) > 0 { // The field must stay for stringData, so each key gets the null.
		stored, _ := applied["data"].(Object)
		for key := range stored {
			manifest = With(manifest, Path{"data", key}, null{})
		}
	}
	for key, text := range texts {
		if isNull(text) {
			manifest = With(With(manifest, Path{"stringData", key}, nil), Path{"data", key}, null{})
		} else if isNull(Get(manifest, "data", key)) {
			manifest = With(manifest, Path{"data", key}, nil)
		}
	}
	return manifest
}

// WithAliases adds the deprecated field serviceAccount to the fields to remove, if serviceAccountName is among them.
// The API server would otherwise fill the one from the other.
func WithAliases(paths []Path, applied Object) []Path {
	all := slices.Clone(paths)
	for _, path := range paths {
		alias := path.parent().with("serviceAccount")
		hasSameValue := reflect.DeepEqual(valueAt(applied, alias), valueAt(applied, path))
		isListed := slices.ContainsFunc(paths, func(other Path) bool { return slices.Equal(other, alias) })
		if path.endsWith("serviceAccountName") && path.parent().endsWith("spec") && hasSameValue && !isListed {
			all = append(all, alias)
		}
	}
	return all
}

// RemovalPatch returns the JSON patch that removes those of some fields that an object has. It has no value of the object.
func RemovalPatch(object Object, paths []Path) []Object {
	var patch []Object
	for _, path := range paths {
		switch valueAt(object, path).(type) {
		case nil:
		case Object, []any: // A custom resource may store this null, as it does for a field that it lacks.
			patch = append(patch, Object{"op": "add", "path": pointerTo(object, path), "value": null{}})
		default:
			patch = append(patch, Object{"op": "remove", "path": pointerTo(object, path)})
		}
	}
	return patch
}

// Without returns an object without some fields. cleared is what the API server has made of their [RemovalPatch].
// A field stays if it has the same value there, because that is its default.
func Without(object Object, paths []Path, cleared Object) Object {
	var result any = object
	for _, path := range paths {
		switch left := valueAt(cleared, path); {
		case reflect.DeepEqual(left, valueAt(object, path)):
			continue
		case isNull(left):
			result = withValue(result, path, left)
		default:
			result = withValue(result, path, nil)
		}
		parent := path.parent()
		if isEmpty(valueAt(result, parent)) && !isEmpty(valueAt(cleared, parent)) && !parent.IsItem() {
			result = withValue(result, parent, nil) // The API server stores no empty labels, for example.
		}
	}
	object, _ = result.(Object)
	return object
}
