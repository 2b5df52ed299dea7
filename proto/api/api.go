// Package api reads the options of the calls in the .proto files. Clients and nodes both use
// them, and the constants of this package.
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
	// Name is the full gRPC method name, such as "/acquired.v1.Ledger/CreateAsset".
	Name string
	// Command is the name of the state machine's command or query that serves the call, such as
	// "ledger.create_asset".
	Command string
	// Read is set if the call has no side effects.
	Read bool
	// Unbatched is set for streams, and for calls in which the node does more than run one command or query. Of these
	// calls, only Usage.Reserve can be batched.
	Unbatched bool
	// Open is set if the call needs no authentication.
	Open bool
	// NoAttemptTimeout is set if the call may take minutes, so that only the caller's deadline limits it.
	NoAttemptTimeout bool
	// Batchable is set for a cheap read, which Batch.Read accepts.
	Batchable bool
}

// Method returns the descriptor of the API method with the given full gRPC name.
func Method(name string) (protoreflect.MethodDescriptor, bool) {
	full := strings.ReplaceAll(strings.TrimPrefix(name, "/"), "/", ".")
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(full))
	m, ok := found.(protoreflect.MethodDescriptor)
	return m, err == nil && ok && m.ParentFile().Package() == pb.File_acquired_v1_options_proto.Package()
}

// Find returns the Call for the API method with the given full gRPC name.
func Find(name string) (Call, bool) {
	m, ok := Method(name)
	if !ok {
		return Call{}, false
	}
	options, _ := m.Options().(*descriptorpb.MethodOptions)
	callOptions, _ := proto.GetExtension(options, pb.E_Call).(*pb.CallOptions)
	return Call{
		Name:             name,
		Command:          cmp.Or(callOptions.GetCommand(), strings.ToLower(string(m.Parent().Name()))+"."+snakeCase(string(m.Name()))),
		Read:             options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS,
		Unbatched:        callOptions.GetAlone() || m.IsStreamingClient() || m.IsStreamingServer(),
		Open:             callOptions.GetOpen(),
		NoAttemptTimeout: callOptions.GetUnhurried(),
		Batchable:        callOptions.GetBrief(),
	}, true
}

// Services returns the descriptors of all services of the API.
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
