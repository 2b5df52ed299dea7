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

// retryFingerprint returns what identifies a request whose times move between retries. The caller's
// fingerprint stands for the times. All other fields must still be equal, so that a changed script or
// amount under a used request id is refused.
func retryFingerprint(callers string, req proto.Message) (string, error) {
	timeless := proto.Clone(req)
	clearTimes(timeless.ProtoReflect(), true)
	if transaction, ok := timeless.(*pb.TransactRequest); ok {
		transaction.DryRun = false // a dry run looks up the response to its real run
	}
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(timeless)
	if err != nil {
		return "", fault.Invalid.New("the request is malformed: %v", err)
	}
	sum := sha256.Sum256(append([]byte(callers+" "), body...)) // a fingerprint has no spaces
	return hex.EncodeToString(sum[:16]), nil
}

// clearTimes clears the fields that hold a point in time, at any depth. With unpack it also does so in
// an Any, such as the command of a request for approval, but not in an Any inside that.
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

// clearPackedTimes leaves a message that cannot be decoded as it is: its command refuses it.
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
