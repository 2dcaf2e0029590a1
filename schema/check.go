package schema

import (
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"certbook/schema/lazy"

	"gopkg.in/yaml.v3"
)

const digitsPattern = `^[0-9]+$`

var digits = lazy.Regexp(digitsPattern)

// decodeField decodes a value into a field, and checks it against the field's enum and limits.
func (d *Decoder) decodeField(v Value, f Field, target reflect.Value) {
	isEmptyDescription := f.Name == "description" && v.IsNull()
	if isEmptyDescription || d.refuseCommandLine(v, f) || d.refuseConditionList(v, f, target) {
		return
	}
	if f.Name == "port" && target.CanInt() && digits().MatchString(v.Node.Value) { // Templates put a port in quotes.
		number := *v.Node
		number.Tag, number.Style = "!!int", 0
		v.Node = &number
	}
	before := d.Len()
	d.decodeValue(v, target)
	if d.Len() > before {
		return
	}
	if len(f.Enum) > 0 {
		d.checkEnum(v, f, target)
	}
	if f.Min != "" || f.Max != "" {
		d.checkLimits(v, f, target)
	}
}

// isDeferred reports whether a node stands for a value that is only known at run time.
func (d *Decoder) isDeferred(n *yaml.Node) bool {
	if d.Deferred == nil {
		return false
	}
	_, ok := d.Deferred(n)
	return ok
}

// checkEnum checks a text, or each item of a list, against the values that its field allows.
func (d *Decoder) checkEnum(v Value, f Field, target reflect.Value) {
	if d.isDeferred(v.Node) {
		return
	}
	if target.Kind() == reflect.Slice {
		for i, item := range v.Items() {
			d.checkEnum(item, f, target.Index(i))
		}
		return
	}
	if target.Kind() == reflect.String && !slices.Contains(f.Enum, target.String()) {
		d.Add(v.Pos(), "%s: want one of %s, not %q%s", f.Name, strings.Join(f.Enum, ", "), v.Source.shown(v.Node.Value), Suggest(v.Node.Value, f.Enum))
	}
}

// checkLimits checks a number against the minimum and maximum of its field.
func (d *Decoder) checkLimits(v Value, f Field, target reflect.Value) {
	if d.isDeferred(v.Node) {
		return
	}
	var number float64
	switch {
	case target.CanInt():
		number = float64(target.Int())
	case target.CanFloat():
		number = target.Float()
	}
	low, high := math.Inf(-1), math.Inf(1)
	if n, err := strconv.ParseFloat(f.Min, 64); err == nil {
		low = n
	}
	if n, err := strconv.ParseFloat(f.Max, 64); err == nil {
		high = n
	}
	if number >= low && number <= high { // Both comparisons are false for NaN, which is therefore refused.
		return
	}
	want := "at least " + f.Min
	switch {
	case f.Min == "":
		want = "at most " + f.Max
	case f.Max != "":
		want = f.Min + " to " + f.Max
	}
	d.Add(v.Pos(), "%s: want %s, not %s", f.Name, want, v.Source.shown(v.Node.Value))
}

// isWholeNumber reports whether a node is a number without a fraction.
func isWholeNumber(n *yaml.Node) bool {
	if n.Tag == "!!int" {
		return true
	}
	var number float64
	return n.Decode(&number) == nil && number == math.Trunc(number)
}
