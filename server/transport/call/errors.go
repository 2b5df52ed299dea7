package call

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"acquired/proto/fault"
)

// maxErrorText limits an error's message, and each of its details, in bytes.
const maxErrorText = 16 << 10

// Shorten bounds a fault that leaves the node, because many faults repeat a part of the request. It returns any other
// error, and a fault within the limit, unchanged.
func Shorten(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	message := fault.Message(f)
	isTooLong := len(message) > maxErrorText
	for _, value := range f.Details {
		isTooLong = isTooLong || len(value) > maxErrorText
	}
	if !isTooLong {
		return err
	}
	short := &fault.Fault{Kind: f.Kind, Message: omitMiddle(message), Details: maps.Clone(f.Details)}
	for key, value := range short.Details {
		short.Details[key] = omitMiddle(value)
	}
	return short
}

// omitMiddle keeps both ends of a text that is too long, because a message starts with the cause and ends with the remedy.
func omitMiddle(text string) string {
	if len(text) <= maxErrorText {
		return text
	}
	const kept = 1 << 10
	short := fmt.Sprintf("%s[%d bytes omitted]%s", text[:kept], len(text)-2*kept, text[len(text)-kept:])
	return strings.ToValidUTF8(short, "") // a cut may have split a character
}

// Busy returns the Unavailable error for a call that an overloaded node has not executed.
func Busy(format string, args ...any) error {
	return fault.Unserved(fault.Definite, "the node is busy: "+format, args...)
}

// NotFormed returns the Unavailable error of a node that has not joined a cluster.
func NotFormed() error {
	return fault.Unserved(fault.Definite, "this node is not part of a cluster yet")
}

func ErrStopping() error { return fault.Unserved(fault.Definite, "the node is stopping") }
