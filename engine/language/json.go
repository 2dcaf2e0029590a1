package language

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// fromJSON replaces the function of expr, which makes a float of every number. That changes the last digits of a
// long ID, and writes 1234567 as 1.234567e+06.
func fromJSON(arguments ...any) (any, error) {
	text := arguments[0].(string) // expr turns the panic for any other type into an error.
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		return nil, err // A decoder would ignore what follows the first value.
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	var value any
	err := decoder.Decode(&value)
	return withNumbers(value), err
}

// withNumbers replaces each json.Number in a value by an int or a float64.
func withNumbers(value any) any {
	switch v := value.(type) {
	case json.Number:
		if whole, err := strconv.Atoi(v.String()); err == nil {
			return whole
		}
		number, _ := v.Float64() // A number that is too large becomes infinite.
		return number
	case []any:
		for i, item := range v {
			v[i] = withNumbers(item)
		}
	case map[string]any:
		for key, item := range v {
			v[key] = withNumbers(item)
		}
	}
	return value
}

// toJSON replaces the function of expr, which refuses the mappings of gather_by_host, fromPairs and groupBy.
func toJSON(arguments ...any) (any, error) {
	text, err := json.MarshalIndent(withTextKeys(arguments[0]), "", "  ")
	return string(text), err
}

// withTextKeys returns a copy of a value in which the keys of all mappings are texts.
func withTextKeys(value any) any {
	if list, isList := value.([]any); isList {
		list = slices.Clone(list)
		for i, item := range list {
			list[i] = withTextKeys(item)
		}
		return list
	}
	mapping := reflect.ValueOf(value)
	if mapping.Kind() != reflect.Map || mapping.IsNil() {
		return value
	}
	byText := map[string]any{}
	for key, item := range mapping.Seq2() {
		byText[fmt.Sprint(key)] = withTextKeys(item.Interface())
	}
	return byText
}
