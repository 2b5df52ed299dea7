package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"acquired/server/textfile"
)

// FormatCSV is for spreadsheets: RFC 4180, with a row for each element of a list. A field has
// the name that it has in JSON; one within another is "balance.available".
const FormatCSV Format = "csv"

// ByteOrderMark tells a spreadsheet that the text is UTF-8.
const ByteOrderMark = textfile.CSVByteOrderMark

// A Sheet is a Shape that says itself which rows it has. The first has the names.
type Sheet interface{ Rows() [][]string }

func writeCSV(w io.Writer, s Shape) error {
	text := []byte(ByteOrderMark)
	for _, row := range rowsOf(s) {
		text = AppendRow(text, row...)
	}
	_, err := w.Write(text)
	return err
}

// AppendRow appends a row of CSV, as textfile.AppendCSVRow does.
func AppendRow(text []byte, fields ...string) []byte { return textfile.AppendCSVRow(text, fields...) }

// named is a field of an answer.
type named struct{ name, value string }

// more says how to see the rest of a list, which has no place among the rows.
func more(s Shape) string {
	if a, ok := s.(Answer); ok {
		if cursor := a.Descriptor().Fields().ByName("cursor"); cursor != nil {
			return a.Get(cursor).String()
		}
		return ""
	}
	if v := reflect.Indirect(reflect.ValueOf(s)); v.Kind() == reflect.Struct {
		if cursor := v.FieldByName("Cursor"); cursor.Kind() == reflect.String {
			return cursor.String()
		}
	}
	return ""
}

func rowsOf(s Shape) [][]string {
	if sheet, ok := s.(Sheet); ok {
		return sheet.Rows()
	}
	list, example := listIn(reflect.Indirect(reflect.ValueOf(s)))
	if !list.IsValid() {
		fields := withAddedColumnsLast(fieldsOf("", reflect.ValueOf(s)))
		return [][]string{Described(fields, nameOf), Described(fields, valueOf)}
	}
	rows := [][]string{Described(withAddedColumnsLast(fieldsOf("", example)), nameOf)}
	for i := range list.Len() {
		rows = append(rows, Described(withAddedColumnsLast(fieldsOf("", list.Index(i))), valueOf))
	}
	return rows
}

// addedColumns are nested fields that are newer than a released column which follows them in JSON.
var addedColumns = []string{
	"allocation.renews", "allocation.renewed_by", "allocation.archived", "allocation.standing", "allocation.imported_as", "source.no_guests",
	"last_write",
}

// withAddedColumnsLast keeps the released columns in their positions.
func withAddedColumnsLast(fields []named) []named {
	slices.SortStableFunc(fields, func(a, b named) int {
		return columnOrder(a.name) - columnOrder(b.name)
	})
	return fields
}

// addedFields are like addedColumns, for messages that are nested in many answers.
var addedFields = []string{"by_now", "asked_by_now", "principal_now", "submitter_now"}

// columnOrder is -1 for a released column.
func columnOrder(name string) int {
	if dot := strings.LastIndex(name, "."); dot >= 0 && slices.Contains(addedFields, name[dot+1:]) {
		return len(addedColumns)
	}
	return slices.IndexFunc(addedColumns, func(added string) bool {
		return name == added || strings.HasPrefix(name, added+".")
	})
}

func nameOf(f named) string  { return f.name }
func valueOf(f named) string { return f.value }

// listIn gives the list that is the first field of an answer, or has the tag csv:"rows", and an
// element that is empty.
func listIn(answer reflect.Value) (list, example reflect.Value) {
	if a, ok := answer.Interface().(Answer); ok {
		fields := a.Descriptor().Fields()
		if fields.Len() == 0 || !fields.Get(0).IsList() {
			return list, example
		}
		field := fields.Get(0)
		if field.Message() == nil {
			values := Described(a.list(field), func(value any) scalar { return scalar{printedName(field), value} })
			return reflect.ValueOf(values), reflect.ValueOf(scalar{printedName(field), ""})
		}
		return reflect.ValueOf(a.list(field)), reflect.ValueOf(a.element(field, a.NewField(field).List().NewElement()))
	}
	if answer.Kind() != reflect.Struct || answer.NumField() == 0 {
		return list, example
	}
	at := 0
	for i := range answer.NumField() {
		if answer.Type().Field(i).Tag.Get("csv") == "rows" {
			at = i
		}
	}
	field := answer.Type().Field(at)
	if list = answer.Field(at); list.Kind() != reflect.Slice {
		return reflect.Value{}, example
	}
	if element := field.Type.Elem(); element.Kind() == reflect.Struct {
		return list, reflect.New(element).Elem()
	}
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	values := make([]scalar, list.Len())
	for i := range values {
		values[i] = scalar{name, list.Index(i).Interface()}
	}
	return reflect.ValueOf(values), reflect.ValueOf(scalar{name, ""})
}

// scalar is an element of a list of texts or numbers.
type scalar struct {
	name  string
	value any
}

// fieldsOf gives the fields of a value in their order, those within another with its name in
// front.
func fieldsOf(name string, v reflect.Value) (all []named) {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		if v.IsNil() && v.Kind() == reflect.Pointer {
			return Described(fieldsOf(name, reflect.New(v.Type().Elem())), func(f named) named { return named{name: f.name} })
		}
		if v.IsNil() {
			return []named{{name: name}}
		}
		v = v.Elem()
	}
	if v.CanInterface() {
		switch is := v.Interface().(type) {
		case Answer:
			return messageFields(name, is)
		case scalar:
			return []named{{is.name, fmt.Sprint(is.value)}}
		}
	}
	if v.Kind() != reflect.Struct {
		return []named{{name, csvText(v.Interface())}}
	}
	for i := range v.NumField() {
		field := v.Type().Field(i)
		tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		switch {
		case tag == "" && field.Anonymous:
			all = append(all, fieldsOf(name, v.Field(i))...)
		case tag == "-", field.Tag.Get("csv") == "-", !field.IsExported():
		default:
			all = append(all, fieldsOf(within(name, tag), v.Field(i))...)
		}
	}
	return all
}

func within(name, field string) string {
	if name == "" {
		return field
	}
	return name + "." + field
}

func messageFields(name string, a Answer) (all []named) {
	if a.Message == nil {
		return nil
	}
	for _, field := range a.fields() {
		in := within(name, printedName(field))
		switch {
		case isPairs(field):
			all = append(all, named{in, csvText(a.pairs(field))})
		case field.IsList():
			all = append(all, named{in, csvText(a.list(field))})
		case field.Message() != nil && field.Message() != a.Descriptor():
			all = append(all, messageFields(in, Answer{Message: a.Get(field).Message()})...)
		case field.HasPresence() && !a.Has(field):
			all = append(all, named{in, ""})
		default:
			all = append(all, named{in, csvText(printedValue(field, a.Get(field)))})
		}
	}
	return all
}

// csvText gives a value in one field: of a list its elements with blanks between them, of pairs
// key=value.
func csvText(value any) string {
	v := reflect.ValueOf(value)
	switch {
	case !v.IsValid():
		return ""
	case v.Kind() == reflect.Slice:
		parts := make([]string, v.Len())
		for i := range parts {
			parts[i] = csvText(v.Index(i).Interface())
		}
		return strings.Join(parts, " ")
	case v.Kind() == reflect.Map:
		pairs := make(map[string]string)
		for key, value := range v.Seq2() {
			pairs[fmt.Sprint(key)] = csvText(value.Interface())
		}
		return strings.Join(Described(slices.Sorted(maps.Keys(pairs)), func(key string) string { return key + "=" + pairs[key] }), " ")
	case v.Kind() == reflect.Struct, v.Kind() == reflect.Pointer:
		var encoded bytes.Buffer
		encoder := json.NewEncoder(&encoded)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(value); err == nil {
			return strings.TrimSpace(encoded.String())
		}
	}
	return fmt.Sprint(value)
}
