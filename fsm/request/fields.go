package request

import (
	"iter"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// These helpers walk the fields of the protobuf command that a request for approval stores.

// setFields yields the fields that are set in m, in the order of the .proto file.
func setFields(m protoreflect.Message) iter.Seq[protoreflect.FieldDescriptor] {
	return func(yield func(protoreflect.FieldDescriptor) bool) {
		fields := m.Descriptor().Fields()
		for i := range fields.Len() {
			if f := fields.Get(i); m.Has(f) && !yield(f) {
				return
			}
		}
	}
}

// valuesOf returns the elements of a repeated field, or the value of any other.
func valuesOf(m protoreflect.Message, f protoreflect.FieldDescriptor) []protoreflect.Value {
	if !f.IsList() {
		return []protoreflect.Value{m.Get(f)}
	}
	list := m.Get(f).List()
	values := make([]protoreflect.Value, list.Len())
	for i := range values {
		values[i] = list.Get(i)
	}
	return values
}

// opaqueFields hold free text or possibly a secret. They refer to no node even if they look like a
// path, and stay out of the audit log. The list affects the state: change it only with a new format.
var opaqueFields = []protoreflect.Name{
	"id", "ids", "title", "description", "reason", "evidence", "text", "value", "command", "payload", "public_key", "session",
}

// eachArgument visits the scalar values in m and its nested messages, except those of opaqueFields.
func eachArgument(m protoreflect.Message, visit func(name protoreflect.Name, value string)) {
	for f := range setFields(m) {
		if slices.Contains(opaqueFields, f.Name()) {
			continue
		}
		for _, v := range valuesOf(m, f) {
			if f.Kind() == protoreflect.MessageKind {
				eachArgument(v.Message(), visit)
			} else {
				visit(f.Name(), v.String())
			}
		}
	}
}

// namedPaths returns the paths of the tree that a command names, sorted, whether or not they exist.
func namedPaths(r kv.Reader, req proto.Message) (paths []path.Path) {
	eachArgument(req.ProtoReflect(), func(_ protoreflect.Name, value string) {
		if p, err := path.Parse(value); err == nil && (p == path.Root || tree.Nearest(r, p).Path != path.Root) {
			paths = append(paths, p)
		}
	})
	slices.Sort(paths)
	return slices.Compact(paths)
}
