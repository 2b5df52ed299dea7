// Package api reads the options of the calls in the .proto files. Clients and nodes both use
// them.
package api

import (
	"cmp"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	pb "acquired/proto/acquired/v1"
)

// A Call is a method of the API.
type Call struct {
	// Name is as gRPC has it: "/acquired.v1.Ledger/CreateAsset".
	Name string
	// Command is the name of the command or the query that answers it:
	// "ledger.create_asset".
	Command string
	// Read is a call without effects.
	Read bool
	// Alone is a call for which a node does more, and a stream: no batch takes it.
	Alone bool
	// Open is a call that needs no proof of who calls.
	Open bool
	// Unhurried is a call that may take as long as its caller lets it.
	Unhurried bool
	// Brief is a read that Batch.Read takes.
	Brief bool
}

// Method gives the method of the API with the name that gRPC has for it.
func Method(name string) (protoreflect.MethodDescriptor, bool) {
	full := strings.ReplaceAll(strings.TrimPrefix(name, "/"), "/", ".")
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(full))
	m, ok := found.(protoreflect.MethodDescriptor)
	return m, err == nil && ok && m.ParentFile().Package() == pb.File_acquired_v1_options_proto.Package()
}

// Find gives the call of Method.
func Find(name string) (Call, bool) {
	m, ok := Method(name)
	if !ok {
		return Call{}, false
	}
	options, _ := m.Options().(*descriptorpb.MethodOptions)
	says, _ := proto.GetExtension(options, pb.E_Call).(*pb.CallOptions)
	return Call{
		Name:      name,
		Command:   cmp.Or(says.GetCommand(), strings.ToLower(string(m.Parent().Name()))+"."+snakeCase(string(m.Name()))),
		Read:      options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS,
		Alone:     says.GetAlone() || m.IsStreamingClient() || m.IsStreamingServer(),
		Open:      says.GetOpen(),
		Unhurried: says.GetUnhurried(),
		Brief:     says.GetBrief(),
	}, true
}

// Services gives the services of the API.
func Services() (all []protoreflect.ServiceDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage(pb.File_acquired_v1_options_proto.Package(), func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			all = append(all, file.Services().Get(i))
		}
		return true
	})
	return all
}

// MessageType returns the generated type of a message of the API.
func MessageType(m protoreflect.MessageDescriptor) protoreflect.MessageType {
	t, err := protoregistry.GlobalTypes.FindMessageByName(m.FullName())
	if err != nil {
		panic(err) // it was generated with its descriptor
	}
	return t
}

// snakeCase turns "CreateAsset" into "create_asset".
func snakeCase(name string) string {
	var b strings.Builder
	for i, r := range name {
		if unicode.IsUpper(r) && i > 0 {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}
