package configfile

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

// field is what the struct tags say about one key.
type field struct {
	index    int
	key, doc string
	// values is the format of the field's strings, and keys that of its map keys. Either may be nil.
	values, keys *format
	// isRequired refuses a mapping without the key, or with an empty list for it.
	isRequired bool
	// isID refuses two entries of a list that have the same value here.
	isID bool
	// isShort lets the file write only this value in place of the mapping.
	isShort bool
	// isSingle lets the file write a list of one entry without the list.
	isSingle bool
	// mayRepeat allows equal strings in a list.
	mayRepeat bool
}

// fieldsByType has the fields of Node and of each struct below it.
var fieldsByType = sync.OnceValue(func() map[reflect.Type][]field {
	all := make(map[reflect.Type][]field)
	collectFields(all, reflect.TypeFor[Node]())
	return all
})

func fieldsOf(t reflect.Type) []field { return fieldsByType()[t] }

func collectFields(all map[reflect.Type][]field, t reflect.Type) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || all[t] != nil {
		return
	}
	for i := range t.NumField() {
		tag := t.Field(i).Tag
		if tag.Get("key") == "" {
			continue
		}
		words := strings.Split(tag.Get("key"), ",")
		has := func(option string) bool { return slices.Contains(words[1:], option) }
		all[t] = append(all[t], field{
			index: i, key: words[0], doc: tag.Get("doc"), values: formats[tag.Get("is")], keys: formats[tag.Get("keys")],
			isRequired: has("required"), isID: has("id"), isShort: has("short"), isSingle: has("single"), mayRepeat: has("repeats"),
		})
		collectFields(all, t.Field(i).Type)
	}
}

// shortField returns the field that a file may write in place of a struct, or nil.
func shortField(t reflect.Type) *field {
	if fields := fieldsOf(t); fields[0].isShort {
		return &fields[0]
	}
	return nil
}
