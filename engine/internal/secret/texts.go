package secret

import "reflect"

// MapTexts returns v with every text in exported fields, lists and maps replaced by f. key is the
// text's key in a map, otherwise "". Keys are replaced too. v is not changed; the result shares
// with it what f leaves alone.
func MapTexts[T any](v T, f func(key, text string) string) T {
	own := reflect.ValueOf(&v).Elem()
	if result, changed := mapTexts(own, "", f); changed {
		own.Set(result)
	}
	return v
}

// textMapper is the function f of MapTexts.
type textMapper = func(key, text string) string

// mapTexts is MapTexts for a value of any type. It only copies what contains a text that f changes, because it is
// called for every event, and almost none has a secret.
func mapTexts(v reflect.Value, key string, f textMapper) (result reflect.Value, changed bool) {
	switch v.Kind() {
	case reflect.String:
		if text := f(key, v.String()); text != v.String() {
			return reflect.ValueOf(text).Convert(v.Type()), true
		}
	case reflect.Pointer:
		if target, changed := mapTexts(v.Elem(), "", f); changed {
			return copyOf(target).Addr(), true
		}
	case reflect.Interface:
		return mapTexts(v.Elem(), key, f)
	case reflect.Struct:
		return mapTextsInStruct(v, f)
	case reflect.Slice:
		return mapTextsInSlice(v, f)
	case reflect.Map:
		return mapTextsInMap(v, f)
	}
	return v, false
}

// copyOf returns a shallow copy of a value that can be changed.
func copyOf(v reflect.Value) reflect.Value {
	clone := reflect.New(v.Type()).Elem()
	clone.Set(v)
	return clone
}

func mapTextsInStruct(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	result = v
	for i := range v.NumField() {
		if isExported := v.Field(i).CanInterface(); !isExported {
			continue
		}
		field, fieldChanged := mapTexts(v.Field(i), "", f)
		if !fieldChanged {
			continue
		}
		if !changed {
			result = copyOf(v)
			changed = true
		}
		result.Field(i).Set(field)
	}
	return result, changed
}

func mapTextsInSlice(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	result = v
	for i := range v.Len() {
		item, itemChanged := mapTexts(v.Index(i), "", f)
		if !itemChanged {
			continue
		}
		if !changed {
			result = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
			reflect.Copy(result, v)
			changed = true
		}
		result.Index(i).Set(item)
	}
	return result, changed
}

func mapTextsInMap(v reflect.Value, f textMapper) (result reflect.Value, changed bool) {
	type entry struct{ key, value reflect.Value }
	var entries []entry
	for item := v.MapRange(); item.Next(); {
		name := ""
		if item.Key().Kind() == reflect.String {
			name = item.Key().String()
		}
		key, keyChanged := mapTexts(item.Key(), "", f)
		value, valueChanged := mapTexts(item.Value(), name, f)
		entries = append(entries, entry{key, value})
		changed = changed || keyChanged || valueChanged
	}
	if !changed {
		return v, false
	}
	result = reflect.MakeMapWithSize(v.Type(), len(entries))
	for _, e := range entries {
		result.SetMapIndex(e.key, e.value)
	}
	return result, true
}
