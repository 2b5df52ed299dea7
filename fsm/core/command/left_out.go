package command

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/proto/fault"
)

// A put stores all the settings of an object at once. Repeating it with one new value must not silently remove
// another, which may be a protection. The settings are not merged, because a request cannot tell omitted from empty.

// LeftOutFormat is the first format that refuses a put which leaves out a stored setting.
const LeftOutFormat = 10

// MustRepeatSettings reports whether a put has to pass CheckNothingLeftOut. replace is the request's field of that name.
func MustRepeatSettings(format uint32, replace bool) bool {
	return format >= LeftOutFormat && !replace
}

// CheckNothingLeftOut refuses a put if a field is set in stored, but empty in given. The two messages have the same
// type, and stored must omit the defaults and whatever the put keeps. The refusal names the fields, so authorize the
// caller first.
func CheckNothingLeftOut(object string, stored, given proto.Message) error {
	before, after := stored.ProtoReflect(), given.ProtoReflect()
	fields := before.Descriptor().Fields()
	var leftOut []string
	for i := range fields.Len() {
		field := fields.Get(i)
		if before.Has(field) && !after.Has(field) {
			leftOut = append(leftOut, string(field.Name()))
		}
	}
	if len(leftOut) == 0 {
		return nil
	}
	slices.Sort(leftOut) // the refusal is replicated, so it must not depend on the order in the .proto file
	refusal := fault.Conflict.New("%s has settings that the request leaves out (%s): give them again, or set replace to remove them",
		object, strings.Join(leftOut, ", "))
	return refusal.With("left_out", strings.Join(leftOut, ","))
}
