package schema

import (
	"reflect"
	"time"
)

// assignable reports whether the value of an expression can be assigned to a target.
// Types that are only known at run time always can.
func assignable(actual, target reflect.Type) bool {
	if actual == nil || actual.Kind() == reflect.Interface {
		return true
	}
	isDuration := actual == reflect.TypeFor[time.Duration]() || actual == reflect.TypeFor[Duration]()
	switch {
	case target == reflect.TypeFor[Value](), target.Kind() == reflect.Interface:
		return true
	case target == reflect.TypeFor[Duration](), target == reflect.TypeFor[Lifetime]():
		return isDuration || actual.Kind() == reflect.String
	case target.Kind() == reflect.Pointer:
		return assignable(actual, target.Elem())
	case target.Kind() == reflect.String, target == reflect.TypeFor[Text]():
		return actual.Kind() == reflect.String || actual.Kind() == reflect.Bool || isNumber(actual.Kind())
	case isNumber(target.Kind()):
		return isNumber(actual.Kind()) && !isDuration
	case target.Kind() == reflect.Slice && actual.Kind() == reflect.Slice:
		return assignable(actual.Elem(), target.Elem())
	case target.Kind() == reflect.Slice: // A single value stands for a list with that item.
		return actual.Kind() != reflect.Bool && assignable(actual, target.Elem())
	case target.Kind() == reflect.Map:
		return actual.Kind() == reflect.Map || actual.Kind() == reflect.Struct
	}
	return actual.Kind() == target.Kind()
}

// typeName returns the name of a Go type as used in documents.
func typeName(t reflect.Type) string {
	if t == nil {
		return "nothing"
	}
	switch {
	case t == reflect.TypeFor[Duration](), t == reflect.TypeFor[Lifetime]():
		return "a duration"
	case t == reflect.TypeFor[Text]():
		return "text"
	case t == reflect.TypeFor[Value]():
		return "a value"
	case t == reflect.TypeFor[Items]():
		return "a list"
	case t == reflect.TypeFor[Serial]():
		return "a number, text or list"
	case t == reflect.TypeFor[MaxFailures]():
		return "a number or text"
	}
	if change, ok := reflect.TypeAssert[interface{ kind() reflect.Type }](reflect.Zero(t)); ok {
		return typeName(change.kind())
	}
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "text"
	case reflect.Slice:
		return "a list"
	case reflect.Map, reflect.Struct:
		return "a mapping"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Interface:
		return "a value"
	}
	if t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 {
		return "a whole number"
	}
	return t.String()
}

func isNumber(k reflect.Kind) bool {
	return k >= reflect.Int && k <= reflect.Float64 && k != reflect.Uintptr
}
