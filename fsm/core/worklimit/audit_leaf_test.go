package worklimit_test

import (
	"reflect"
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
)

// A leaf is a value inside a record that is neither a struct nor a list.
type leaf struct {
	// name is that of its field. The leaves of another package's type, such as an amount, share one.
	name string
	kind reflect.Kind
	// route has the numbers of the fields that lead to it. In a list, it is in the first element.
	route []int
}

func leavesOf(record reflect.Type) (all []leaf) {
	var walk func(t reflect.Type, names []string, route []int, foreign bool)
	walk = func(t reflect.Type, names []string, route []int, foreign bool) {
		if t.Kind() != reflect.Struct {
			all = append(all, leaf{strings.Join(names, "."), t.Kind(), route})
			return
		}
		for i := range t.NumField() {
			field, inner := t.Field(i), t.Field(i).Type
			for isList(inner.Kind()) {
				inner = inner.Elem()
			}
			innerNames, innerForeign := names, foreign
			if !foreign && !field.Anonymous {
				innerNames, innerForeign = append(slices.Clip(names), field.Name), domainOf(inner) != domainOf(record)
			}
			walk(inner, innerNames, append(slices.Clip(route), i), innerForeign)
		}
	}
	walk(record, nil, nil, false)
	return all
}

// domainOf returns the package that declares a type. A domain's own internal packages count as the domain.
func domainOf(t reflect.Type) string {
	belowFSM := strings.TrimPrefix(t.PkgPath(), "acquired/fsm/")
	domain, _, _ := strings.Cut(belowFSM, "/internal/")
	return domain
}

func isList(kind reflect.Kind) bool { return kind == reflect.Slice || kind == reflect.Array }

// in returns a copy of a record, and the leaf in that copy. An empty list on the way gets an element.
func (l leaf) in(record reflect.Value) (copied, value reflect.Value) {
	copied = reflect.New(record.Type()).Elem()
	copied.Set(record)
	value = copied
	for _, i := range l.route {
		field := value.Field(i)
		value = reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem() // it may be unexported
		for isList(value.Kind()) {
			if value.Kind() == reflect.Slice {
				length := max(1, value.Len())
				list := reflect.MakeSlice(value.Type(), length, length)
				reflect.Copy(list, value)
				value.Set(list)
			}
			value = value.Index(0)
		}
	}
	return copied, value
}

// present returns a copy of a record that has the leaf.
func (l leaf) present(record reflect.Value) reflect.Value {
	copied, _ := l.in(record)
	return copied
}

// changed returns a copy of a record with another value in the leaf. It leaves pointers as they are.
func (l leaf) changed(record reflect.Value) reflect.Value {
	copied, value := l.in(record)
	switch {
	case l.kind == reflect.Bool:
		value.SetBool(!value.Bool())
	case l.kind == reflect.String:
		value.SetString(value.String() + "x")
	case l.kind == reflect.Int64: // a time or a duration, which is described in coarser units
		value.SetInt(value.Int() + 40*calendar.Day)
	case value.CanInt():
		value.SetInt(value.Int() + 1)
	case value.CanUint():
		value.SetUint(value.Uint() + 1)
	}
	return copied
}

// cleared returns a copy of a record in which the leaf is zero.
func (l leaf) cleared(record reflect.Value) reflect.Value {
	copied, value := l.in(record)
	value.SetZero()
	return copied
}

// shapeOf says which leaves of a record are set.
func shapeOf(record reflect.Value, leaves []leaf) string {
	shape := make([]byte, len(leaves))
	for n, l := range leaves {
		value := record
		for _, i := range l.route {
			if value.Kind() == reflect.Slice { // an empty one
				break
			}
			for value = value.Field(i); isList(value.Kind()) && value.Len() > 0; {
				value = value.Index(0)
			}
		}
		if !value.IsZero() {
			shape[n] = 1
		}
	}
	return string(shape)
}
