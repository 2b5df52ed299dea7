package configfile

import (
	"encoding/json"
	"reflect"
)

// schema is the part of JSON Schema that the file needs.
type schema struct {
	Dialect     string             `json:"$schema,omitempty"`
	Title       string             `json:"title,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        string             `json:"type,omitempty"`
	Enum        []string           `json:"enum,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	AnyOf       []*schema          `json:"anyOf,omitempty"`
	Items       *schema            `json:"items,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Required    []string           `json:"required,omitempty"`
	Names       *schema            `json:"propertyNames,omitempty"`
	// Values describes the values of a map, whatever their keys.
	Values map[string]*schema `json:"patternProperties,omitempty"`
	// AllowsOthers is nil or false.
	AllowsOthers *bool `json:"additionalProperties,omitempty"`
}

// Schema returns the JSON Schema of a file, with which editors complete and check it. Parse is stricter.
func Schema() ([]byte, error) {
	node := &schema{AnyOf: []*schema{schemaOfStruct(reflect.TypeFor[Node]()), {Type: "null"}}}
	nodes := &schema{Description: "The settings of each path.", Type: "object", Values: map[string]*schema{"^/": node}, AllowsOthers: new(false)}
	file := &schema{
		Dialect: "http://json-schema.org/draft-07/schema#", Title: "Settings file of acquired apply",
		Type: "object", Properties: map[string]*schema{"nodes": nodes}, Required: []string{"nodes"}, AllowsOthers: new(false),
	}
	encoded, err := json.MarshalIndent(file, "", " ")
	return append(encoded, '\n'), err
}

func schemaOfStruct(t reflect.Type) *schema {
	object := &schema{Type: "object", Properties: make(map[string]*schema), AllowsOthers: new(false)}
	for _, f := range fieldsOf(t) {
		property := schemaOf(t.Field(f.index).Type, &f)
		property.Description = f.doc
		object.Properties[f.key] = property
		if f.isRequired {
			object.Required = append(object.Required, f.key)
		}
	}
	if short := shortField(t); short != nil {
		return &schema{AnyOf: []*schema{short.values.schema(), object}}
	}
	return object
}

func schemaOf(t reflect.Type, f *field) *schema {
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem(), f)
	case reflect.Struct:
		return schemaOfStruct(t)
	case reflect.Bool:
		return &schema{Type: "boolean"}
	case reflect.Map:
		return &schema{Type: "object", Names: f.keys.schema(), Values: map[string]*schema{".*": schemaOf(t.Elem(), f)}}
	case reflect.Slice:
		list := &schema{Type: "array", Items: schemaOf(t.Elem(), f)}
		if f.isSingle {
			return &schema{AnyOf: []*schema{list, list.Items}}
		}
		return list
	}
	return f.values.schema()
}

func (f *format) schema() *schema {
	var choices []*schema
	if len(f.words) > 0 {
		choices = append(choices, &schema{Enum: f.words})
	}
	if f.parse != nil {
		choices = append(choices, &schema{Type: "string", Pattern: f.pattern})
	}
	if f.isNumber {
		choices = append(choices, &schema{Type: "number"})
	}
	if len(choices) == 1 {
		return choices[0]
	}
	return &schema{AnyOf: choices}
}
