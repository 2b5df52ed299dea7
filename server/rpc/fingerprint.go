package rpc

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// retryFingerprint returns a hash that stays the same across retries of a request whose timestamps change, such as
// an expiry computed as "now plus one hour". It hashes the request without its timestamps, together with the
// caller's own fingerprint, which stands in for them. All other fields must still be equal, so reusing a request
// id with a different script or amount is refused.
func retryFingerprint(callerFingerprint string, req proto.Message) (string, error) {
	timeless := proto.Clone(req)
	clearTimes(timeless.ProtoReflect(), true)
	if transaction, ok := timeless.(*pb.TransactRequest); ok {
		transaction.DryRun = false // a dry run looks up the response to its real run
	}
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(timeless)
	if err != nil {
		return "", fault.Invalid.New("the request is malformed: %v", err)
	}
	sum := sha256.Sum256(append([]byte(callerFingerprint+" "), body...)) // a fingerprint has no spaces
	return hex.EncodeToString(sum[:16]), nil
}

// clearTimes clears every timestamp field, at any depth. If unpack is set, it also clears them inside an Any, such
// as the command in a request for approval, but not inside a second, nested Any.
func clearTimes(m protoreflect.Message, unpack bool) {
	if packed, ok := m.Interface().(*anypb.Any); ok {
		if unpack {
			clearPackedTimes(packed)
		}
		return
	}
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch name := string(field.Name()); {
		case strings.HasSuffix(name, "unix_nanos"), strings.HasSuffix(name, "unix"):
			m.Clear(field)
		case field.Message() == nil, field.IsMap():
		case field.IsList():
			for i := range value.List().Len() {
				clearTimes(value.List().Get(i).Message(), unpack)
			}
		default:
			clearTimes(value.Message(), unpack)
		}
		return true
	})
}

// clearPackedTimes clears the timestamps inside an Any. It leaves a message that cannot be decoded unchanged,
// because the command will refuse that message anyway.
func clearPackedTimes(packed *anypb.Any) {
	inner, err := packed.UnmarshalNew()
	if err != nil {
		return
	}
	clearTimes(inner.ProtoReflect(), false)
	if body, err := (proto.MarshalOptions{Deterministic: true}).Marshal(inner); err == nil {
		packed.Value = body
	}
}
