package rpc

import (
	"encoding/binary"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// transportReader is the part of grpc-go's server transport stream that reads a message's length
// prefix separately from its content. ServerStream.RecvMsg buffers the whole message before it
// reveals the length, which is too late to bound memory. These methods are not in grpc-go's
// documented API; TestLargeRequestsWaitForMemory fails if a new version changes them.
type transportReader interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
	// WriteStatus ends the call, which unblocks a pending read. It is safe to call concurrently with a read.
	WriteStatus(*status.Status) error
}

// messagePrefix is the length of the compression flag and the big-endian length before each message.
const messagePrefix = 5

// readGRPC reads the next gRPC message into f, once there is memory for it.
func (s *authenticatedStream) readGRPC(from transportReader, f *frame, descriptor protoreflect.MessageDescriptor, deadline *time.Timer) error {
	var prefix [messagePrefix]byte
	if err := from.ReadMessageHeader(prefix[:]); err != nil {
		if err == io.EOF && !s.info.IsClientStream {
			return fault.Invalid.New("%s: the call has no request message", descriptor.Name())
		}
		return err
	}
	if deadline != nil {
		deadline.Reset(call.DefaultTimeout)
	}
	compressed, length := prefix[0] != 0, int(binary.BigEndian.Uint32(prefix[1:]))
	reserve := length
	switch {
	case length > call.MaxMessage:
		return status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", length, call.MaxMessage)
	case length > s.limit:
		return errTooLong(descriptor, length, s.limit)
	case compressed:
		reserve = min(s.limit, length*maxDeflateRatio)
	}
	if err := f.ReserveBytes(reserve); err != nil {
		return err
	}
	data, err := from.Read(length)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return err
	}
	defer data.Free()
	if compressed {
		f.content, err = decompress(data, from.RecvCompress(), reserve)
	} else {
		f.content = data.Materialize()
	}
	if err != nil || s.info.IsClientStream {
		return err
	}
	if err = from.ReadMessageHeader(prefix[:]); err == nil {
		return fault.Invalid.New("%s: the call has more than one request message", descriptor.Name())
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// maxDeflateRatio is the highest compression ratio that gzip can reach, and so bounds a decompressed size.
const maxDeflateRatio = 1032

func decompress(data mem.BufferSlice, algorithm string, maxLength int) ([]byte, error) {
	compressor := encoding.GetCompressor(algorithm)
	if compressor == nil {
		return nil, fault.Invalid.New("the request is compressed with the unknown algorithm %q", call.Truncate(algorithm))
	}
	compressed := data.Reader()
	defer compressed.Close()
	var content []byte
	plain, err := compressor.Decompress(compressed)
	if err == nil {
		content, err = io.ReadAll(io.LimitReader(plain, int64(maxLength)+1))
	}
	if err != nil {
		return nil, fault.Invalid.New("the request cannot be decompressed: %v", err)
	}
	if len(content) > maxLength {
		return nil, fault.Exhausted.New("the decompressed request is over the limit of %d bytes", maxLength)
	}
	return content, nil
}
