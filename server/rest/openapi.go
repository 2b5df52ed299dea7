package rest

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	sources "acquired/proto"
)

// object is a part of the OpenAPI document. Its members are in order when it is encoded.
type object = map[string]any

// describer writes an OpenAPI document, with the schemas that it comes upon.
type describer struct {
	says    map[string]string // comments, by the name of what they are about
	schemas object
	// opened has the messages whose schemas allow further fields.
	opened map[protoreflect.FullName]bool
}

// describe gives the OpenAPI document of the calls.
func (h *Handler) describe() []byte {
	d := describer{says: comments(sources.Files), schemas: object{}, opened: make(map[protoreflect.FullName]bool)}
	paths, services := object{}, make(map[string]bool)
	for _, path := range slices.Sorted(maps.Keys(h.calls)) {
		paths[path], services[string(h.calls[path].method.Parent().Name())] = d.path(h.calls[path]), true
	}
	var tags []object
	for _, name := range slices.Sorted(maps.Keys(services)) {
		tags = append(tags, object{"name": name, "description": cmp.Or(d.says[name], name)})
	}
	d.schemas["Problem"] = object{
		"type": "object", "description": "A refusal, as in RFC 9457.", "additionalProperties": true,
		"required": []string{"type", "title", "status", "detail"},
		"properties": object{
			"type":    object{"type": "string", "description": "urn:acquired:fault: and the kind."},
			"title":   object{"type": "string", "description": "The kind, which programs branch on."},
			"status":  object{"type": "integer"},
			"detail":  object{"type": "string", "description": "For people."},
			"details": object{"type": "object", "additionalProperties": object{"type": "string"}, "description": "For programs."},
		},
	}
	b, err := json.Marshal(object{
		"openapi": "3.0.3",
		"info": object{"title": "acquired", "version": "v1", "description": "The calls of acquired as JSON over HTTP.",
			"license": object{"name": "Apache 2.0", "url": "https://www.apache.org/licenses/LICENSE-2.0"}},
		"servers": []object{{"url": "/", "description": "The node that serves this document."}},
		"tags":    tags,
		"paths":   paths,
		"components": object{
			"schemas": d.schemas,
			"securitySchemes": object{
				"token":     object{"type": "http", "scheme": "bearer", "description": "A credential of the cluster, a token of an issuer that it trusts, or an access key as ID:SECRET."},
				"accessKey": object{"type": "http", "scheme": "basic", "description": "The id and the secret of an access key."},
			},
			"parameters": object{
				"read":    header("Acquired-Read", "How new the state must be: seen, latest or any.", object{"type": "string", "enum": []string{"seen", "latest", "any"}}),
				"seen":    header("Acquired-Seen", "The newest Acquired-Index that the caller has seen.", number("uint64")),
				"key":     header("Idempotency-Key", "Identifies a write, so that a retry returns the same response and changes nothing.", object{"type": "string", "minLength": 1, "maxLength": 64}),
				"timeout": header("Acquired-Timeout", "How many seconds the call may take.", object{"type": "integer", "minimum": 1, "maximum": int(h.Limits.Timeout.Seconds())}),
			},
			"responses": object{
				"refused": object{"description": "The call is refused.", "content": object{"application/problem+json": object{"schema": reference("schemas", "Problem")}}},
			},
		},
		"security": []object{{"token": []string{}}, {"accessKey": []string{}}, {}}, // the last is a certificate
	})
	if err != nil {
		panic(err) // it was made here
	}
	return b
}

func header(name, says string, schema object) object {
	return object{"name": name, "in": "header", "description": says, "schema": schema}
}

func reference(kind, name string) object { return object{"$ref": "#/components/" + kind + "/" + name} }

// path describes a call, under each verb that it takes.
func (d *describer) path(c *call) object {
	verbs := object{"post": d.operation(c, http.MethodPost)}
	if c.get {
		verbs["get"] = d.operation(c, http.MethodGet)
	}
	return verbs
}

func (d *describer) operation(c *call, verb string) object {
	service := string(c.method.Parent().Name())
	parameters := []object{reference("parameters", "timeout")}
	if c.Read {
		parameters = append(parameters, reference("parameters", "read"), reference("parameters", "seen"))
	} else {
		parameters = append(parameters, reference("parameters", "key"))
	}
	kind, schema := "application/octet-stream", object{"type": "string", "format": "binary"}
	switch {
	case !c.method.IsStreamingServer():
		kind, schema = "application/json", d.answer(c.method.Output())
	case !raw(c.method.Output()):
		kind, schema = "application/x-ndjson", d.answer(c.method.Output())
	}
	operation := object{
		"operationId": strings.ToLower(verb) + service + string(c.method.Name()), "tags": []string{service},
		"summary": summaryOf(c.method.Name(), d.says[service+"."+string(c.method.Name())]),
		"responses": object{
			"200": object{"description": "The answer.", "content": object{kind: object{"schema": schema}}},
			"4XX": reference("responses", "refused"), "default": reference("responses", "refused"),
		},
	}
	if says := d.says[service+"."+string(c.method.Name())]; says != "" {
		operation["description"] = says
	}
	if c.Open {
		operation["security"] = []object{{}}
	}
	switch {
	case verb == http.MethodGet:
		parameters = append(parameters, d.query(c.method.Input())...)
	case c.method.IsStreamingClient():
		operation["requestBody"] = object{"content": object{"application/octet-stream": object{"schema": object{"type": "string", "format": "binary"}}}}
	default:
		operation["requestBody"] = object{"content": object{"application/json": object{"schema": d.message(c.method.Input())}}}
	}
	operation["parameters"] = parameters
	return operation
}

func (d *describer) query(m protoreflect.MessageDescriptor) (all []object) {
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		p := object{"name": string(f.Name()), "in": "query", "schema": d.field(f)}
		says := d.says[nested(f)]
		if p["required"] = isRequired(f, says); says != "" {
			p["description"] = says
		}
		all = append(all, p)
	}
	return all
}

// nested gives the name of a message without that of its package.
func nested(m protoreflect.Descriptor) string {
	return strings.TrimPrefix(string(m.FullName()), string(m.ParentFile().Package())+".")
}

// message gives a reference to the schema of the message, and makes it if need be.
func (d *describer) message(m protoreflect.MessageDescriptor) object {
	if m.FullName() == "google.protobuf.Any" {
		return object{"type": "object", "required": []string{"@type"}, "properties": object{"@type": object{"type": "string"}}, "additionalProperties": true}
	}
	name := nested(m)
	if _, ok := d.schemas[name]; ok {
		return reference("schemas", name)
	}
	properties := object{}
	schema := object{"type": "object", "properties": properties, "additionalProperties": false}
	d.schemas[name] = schema // before its fields, which may be of its own type
	if says := d.says[name]; says != "" {
		schema["description"] = says
	}
	var required []protoreflect.Name
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if isAlwaysSent(f) || isRequired(f, d.says[nested(f)]) {
			required = append(required, f.Name())
			schema["required"] = required
		}
		property := d.field(f)
		if says := d.says[name+"."+string(f.Name())]; says != "" {
			if _, refers := property["$ref"]; refers { // beside which nothing else counts
				property = object{"allOf": []object{property}}
			}
			property["description"] = says
		}
		properties[string(f.Name())] = property
	}
	return reference("schemas", name)
}

// answer is message for the response of a call.
func (d *describer) answer(m protoreflect.MessageDescriptor) object {
	schema := d.message(m)
	d.allowFurtherFields(m)
	return schema
}

// allowFurtherFields opens the schemas of an answer and of the messages in it, because releases add fields.
// It says so explicitly: some generators take a schema for closed unless it does. Schemas that only requests
// use stay closed, as a node refuses unknown fields.
func (d *describer) allowFurtherFields(m protoreflect.MessageDescriptor) {
	if d.opened[m.FullName()] {
		return
	}
	d.opened[m.FullName()] = true
	if schema, ok := d.schemas[nested(m)].(object); ok { // map entries and Any have none
		schema["additionalProperties"] = true
	}
	for i := range m.Fields().Len() {
		if inner := m.Fields().Get(i).Message(); inner != nil {
			d.allowFurtherFields(inner)
		}
	}
}

func (d *describer) field(f protoreflect.FieldDescriptor) object {
	switch {
	case f.IsMap():
		return object{"type": "object", "additionalProperties": d.value(f.MapValue())}
	case f.IsList():
		return object{"type": "array", "items": d.value(f)}
	}
	return d.value(f)
}

func (d *describer) value(f protoreflect.FieldDescriptor) object {
	value := object{"type": "string"}
	switch f.Kind() {
	case protoreflect.MessageKind:
		return d.message(f.Message())
	case protoreflect.StringKind:
		if values, ok := enums[nested(f)]; ok {
			value["enum"] = strings.Split(values, " ")
		} else if example := cmp.Or(examples[nested(f)], examples[string(f.Name())]); example != "" {
			value["example"] = example
		}
	case protoreflect.BoolKind:
		value["type"] = "boolean"
	case protoreflect.BytesKind:
		value["format"] = "byte"
	case protoreflect.EnumKind:
		var names []string
		for i := range f.Enum().Values().Len() {
			names = append(names, string(f.Enum().Values().Get(i).Name()))
		}
		value["enum"] = names
	case protoreflect.Int64Kind, protoreflect.Uint64Kind:
		return number(f.Kind().String())
	case protoreflect.Int32Kind, protoreflect.Uint32Kind:
		value["type"] = "integer"
	}
	if options, _ := f.Options().(*descriptorpb.FieldOptions); options.GetDebugRedact() && value["format"] == nil {
		value["format"] = "password"
	}
	return value
}

// number is one of 64 bits, which JSON has as a string: many programs know no such numbers.
func number(kind string) object { return object{"type": "string", "format": kind} }

// declared finds the name of what a line of a .proto file declares: a message, a call or a field.
var declared = regexp.MustCompile(`^(?:message|service|rpc) (\w+)|^[\w.<>, ]+ (\w+) = \d+`)

// comments reads those of .proto files, by the name of what follows them: a message, a field as
// "Message.field", a call as "Service.Call". The files are formatted, so lines are enough.
func comments(sources fs.FS) map[string]string {
	found := make(map[string]string)
	files, err := fs.Glob(sources, "acquired/v1/*.proto")
	if err != nil {
		panic(err)
	}
	for _, file := range files {
		text, err := fs.ReadFile(sources, file)
		if err != nil {
			panic(err)
		}
		var blocks, says []string // the names of the blocks around a line, and the comment above it
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			if comment, ok := strings.CutPrefix(line, "//"); ok {
				says = append(says, strings.TrimSpace(comment))
				continue
			}
			name := ""
			if groups := declared.FindStringSubmatch(line); groups != nil {
				name = groups[1] + groups[2]
				if len(says) > 0 {
					found[strings.Join(slices.DeleteFunc(append(slices.Clone(blocks), name), func(s string) bool { return s == "" }), ".")] = strings.Join(says, " ")
				}
			}
			says = nil
			switch {
			case line == "}":
				blocks = blocks[:len(blocks)-1]
			case strings.HasSuffix(line, "{"):
				blocks = append(blocks, name)
			}
		}
	}
	return found
}
