package rpc

import (
	"context"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc/encoding"
	encodingproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// This file limits the memory that requests use. A request reserves its length in bytes before it is read, and its
// number of elements (nested messages and list items) before it is decoded. Elements are counted separately
// because an empty one takes two bytes on the wire but hundreds in memory. Every request reserves in this order,
// so requests cannot deadlock.
const (
	// These admit four requests of the maximum length at once, two of them from one principal.
	nodeRequestBytes      = 5 * call.MaxMessage
	principalRequestBytes = 3 * call.MaxMessage
	// The backlog is data that package rest has read before its request may proceed. These limits let eleven more
	// requests of the maximum length wait over HTTP/2, eight of them from one principal.
	nodeBacklogBytes      = 12 * call.MaxMessage
	principalBacklogBytes = 9 * call.MaxMessage
	// These admit one request with the maximum number of elements at a time.
	nodeRequestElements      = 5 * call.MaxElements / 2
	principalRequestElements = 2 * call.MaxElements

	// Small requests reserve nothing and so never wait. The limit on calls bounds their memory.
	SmallRequestBytes    = 64 << 10
	smallRequestElements = 128
)

// requestMemory bounds the memory of the requests in progress, for gRPC and REST together.
type requestMemory struct{ backlog, bytes, elements *limit.Budget }

func newRequestMemory() *requestMemory {
	return &requestMemory{
		backlog:  limit.NewBudget(nodeBacklogBytes, principalBacklogBytes),
		bytes:    limit.NewBudget(nodeRequestBytes, principalRequestBytes),
		elements: limit.NewBudget(nodeRequestElements, principalRequestElements),
	}
}

// codec passes received messages on undecoded, in a frame.
type codec struct{ encoding.CodecV2 }

func newCodec() codec { return codec{encoding.GetCodecV2(encodingproto.Name)} }

func (codec) Unmarshal(data mem.BufferSlice, into any) error {
	f, ok := into.(*frame)
	if !ok {
		return fmt.Errorf("cannot receive a %T without a size limit", into)
	}
	f.content = data.Materialize()
	return nil
}

// frame is one request message, with the memory that is reserved for it.
type frame struct {
	content []byte

	ctx       context.Context // ends the wait for memory
	memory    *requestMemory  // nil reserves nothing
	principal string
	waiting   atomic.Bool // for memory, or gave up waiting

	releaseBytes, releaseElements func()
}

// ReserveBacklog lets package rest read n bytes before it calls ReserveBytes. It never waits.
func (f *frame) ReserveBacklog(n int) (release func(), err error) {
	if f.memory == nil {
		return func() {}, nil
	}
	release, ok := f.memory.backlog.AcquireNow(f.principal, n)
	if !ok {
		return nil, errNoRequestMemory()
	}
	return release, nil
}

// ReserveBytes waits until a request of n bytes may be read. Package rest calls it too.
func (f *frame) ReserveBytes(n int) (err error) {
	if f.memory == nil || n <= SmallRequestBytes {
		return nil
	}
	f.releaseBytes, err = f.reserve(f.memory.bytes, n)
	return err
}

// ReserveElements waits until a request with n elements may be decoded. Package rest calls it too,
// with an upper bound that makes the later call by decode unnecessary.
func (f *frame) ReserveElements(n int) (err error) {
	if f.memory == nil || n <= smallRequestElements || f.releaseElements != nil {
		return nil
	}
	f.releaseElements, err = f.reserve(f.memory.elements, n)
	return err
}

func (f *frame) reserve(from *limit.Budget, n int) (release func(), err error) {
	f.waiting.Store(true)
	if release, err = from.Acquire(f.ctx, f.principal, n); err != nil {
		return nil, errNoRequestMemory()
	}
	f.waiting.Store(false)
	return release, nil
}

// late returns the error of a request that was not read by its deadline.
func (f *frame) late() error {
	if f.waiting.Load() {
		return errNoRequestMemory()
	}
	return fault.Unserved(fault.Definite, "the request did not arrive in time")
}

func errNoRequestMemory() error { return call.Busy("too many large requests are in progress") }

func (f *frame) release() {
	if f.releaseBytes != nil {
		f.releaseBytes()
	}
	if f.releaseElements != nil {
		f.releaseElements()
	}
}

// decode decodes the frame if it is within maxLength and MaxElements.
func (f *frame) decode(into proto.Message, maxLength int) error {
	descriptor, b := into.ProtoReflect().Descriptor(), f.content
	f.content = nil
	if len(b) > maxLength {
		return errTooLong(descriptor, len(b), maxLength)
	}
	elements := Elements(descriptor, b, call.MaxElements)
	if elements > call.MaxElements {
		return errTooManyElements(string(descriptor.Name()))
	}
	switch into.(type) {
	// The calls inside these requests are opaque bytes that are decoded later. Reserve for the worst case, which
	// is one element for every two bytes.
	case *pb.BatchRequest, *pb.TransactRequest:
		if f.releaseElements != nil {
			f.releaseElements()
			f.releaseElements = nil
		}
		elements = min(len(b)/2, call.MaxElements)
	}
	if err := f.ReserveElements(elements); err != nil {
		return err
	}
	if err := proto.Unmarshal(b, into); err != nil {
		return fault.Invalid.New("%s: the request is malformed: %v", descriptor.Name(), err)
	}
	return nil
}

// checkElements refuses a message that would take too much memory to decode.
func checkElements(name string, descriptor protoreflect.MessageDescriptor, b []byte) error {
	if Exceeds(descriptor, b, call.MaxElements) {
		return errTooManyElements(name)
	}
	return nil
}

func errTooLong(descriptor protoreflect.MessageDescriptor, length, maxLength int) error {
	return fault.Invalid.New("%s: the request has %d bytes, over the limit of %d", descriptor.Name(), length, maxLength)
}

func errTooManyElements(name string) error {
	return fault.Invalid.New("%s: the request has too many nested messages and list elements: the limit is %d", name, call.MaxElements)
}
