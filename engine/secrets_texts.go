package engine

import (
	"reflect"
	"time"
)

// MapTexts returns v with every text in exported fields, lists and maps replaced by f. key is the
// text's key in a map, otherwise "". Keys are replaced too. v is not changed; the result shares
// with it what f leaves alone.
func MapTexts[T any](v T, f func(key, text string) string) T {
	if out, changed := mapTexts(reflect.ValueOf(&v).Elem(), "", f); changed {
		v, _ = reflect.TypeAssert[T](out)
	}
	return v
}

func mapTexts(v reflect.Value, key string, f func(key, text string) string) (_ reflect.Value, changed bool) {
	out := v
	// change calls set with a value that may be changed: a copy of v.
	change := func(set func(reflect.Value)) {
		if !changed {
			out, changed = reflect.New(v.Type()).Elem(), true
			out.Set(v)
			if v.Kind() == reflect.Slice {
				out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
				reflect.Copy(out, v)
			}
		}
		set(out)
	}
	switch v.Kind() {
	case reflect.String:
		if text := f(key, v.String()); text != v.String() {
			change(func(out reflect.Value) { out.SetString(text) })
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			break
		}
		for i := range v.NumField() {
			if v.Field(i).CanInterface() {
				if field, ok := mapTexts(v.Field(i), "", f); ok {
					change(func(out reflect.Value) { out.Field(i).Set(field) })
				}
			}
		}
	case reflect.Pointer:
		if v.IsNil() {
			break
		}
		if to, ok := mapTexts(v.Elem(), "", f); ok {
			change(func(out reflect.Value) { out.Set(reflect.New(v.Type().Elem())); out.Elem().Set(to) })
		}
	case reflect.Interface:
		if v.IsNil() {
			break
		}
		if to, ok := mapTexts(v.Elem(), key, f); ok {
			change(func(out reflect.Value) { out.Set(to) })
		}
	case reflect.Slice:
		for i := range v.Len() {
			if item, ok := mapTexts(v.Index(i), "", f); ok {
				change(func(out reflect.Value) { out.Index(i).Set(item) })
			}
		}
	case reflect.Map:
		return mapOfTexts(v, f)
	}
	return out, changed
}

func mapOfTexts(v reflect.Value, f func(key, text string) string) (_ reflect.Value, changed bool) {
	if v.Len() == 0 {
		return v, false
	}
	type entry struct{ key, value reflect.Value }
	var entries []entry
	for item := v.MapRange(); item.Next(); {
		name := ""
		if item.Key().Kind() == reflect.String {
			name = item.Key().String()
		}
		key, otherKey := mapTexts(item.Key(), "", f)
		value, otherValue := mapTexts(item.Value(), name, f)
		entries, changed = append(entries, entry{key, value}), changed || otherKey || otherValue
	}
	if !changed {
		return v, false
	}
	out := reflect.MakeMapWithSize(v.Type(), len(entries))
	for _, e := range entries {
		out.SetMapIndex(e.key, e.value)
	}
	return out, true
}
