package rest

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"acquired/server/transport/limit"
)

// reserver limits the memory that requests use. The argument of RecvMsg may implement it.
type reserver interface {
	// ReserveBacklog allows n bytes to be read before ReserveBytes is called. It fails instead of waiting.
	ReserveBacklog(n int) (release func(), err error)
	// ReserveBytes and ReserveElements block until a request of that size may be read or decoded.
	ReserveBytes(n int) error
	ReserveElements(n int) error
}

// unlimited is a reserver that allows everything.
type unlimited struct{}

func (unlimited) ReserveBacklog(int) (func(), error) { return func() {}, nil }
func (unlimited) ReserveBytes(int) error             { return nil }
func (unlimited) ReserveElements(int) error          { return nil }

// probeLength is how much of a body of unknown length is read before it is assumed to be large.
const probeLength = 64 << 10

// readBody reserves memory for the body and reads it. If the body is longer than maxLength, it returns an
// *http.MaxBytesError.
func (s *exchange) readBody(maxLength int64, memory reserver) ([]byte, error) {
	body := http.MaxBytesReader(s.w, s.r.Body, maxLength)
	length := s.r.ContentLength
	if length > maxLength {
		// Many clients read the response only after they have sent the request.
		_, err := io.Copy(io.Discard, body)
		return nil, err
	}
	var start []byte
	if length < 0 {
		var err error
		start, err = io.ReadAll(io.LimitReader(body, probeLength))
		if err != nil || len(start) < probeLength {
			return start, err
		}
		length = maxLength
	}
	if s.r.ProtoMajor == 2 && length > probeLength {
		// A request may wait with its body unread only if it gets a slot. A single one cannot exhaust the
		// connection's flow-control window.
		release, mayWait := limit.TryWaiterSlot(s.r.Context())
		if !mayWait {
			return s.readBeforeWaiting(body, start, memory)
		}
		defer release()
	}
	if err := memory.ReserveBytes(int(length)); err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(append(make([]byte, 0, length+bytes.MinRead), start...))
	_, err := content.ReadFrom(body)
	return content.Bytes(), err
}

// readBeforeWaiting appends a large HTTP/2 body to content, and only then waits for memory. An unread body
// would exhaust the connection's flow-control window, and block the requests that it is waiting for.
func (s *exchange) readBeforeWaiting(body io.Reader, content []byte, memory reserver) ([]byte, error) {
	for {
		step := s.r.ContentLength
		if step < 0 {
			step = int64(len(content))
		}
		release, err := memory.ReserveBacklog(int(step))
		if err != nil {
			return nil, err
		}
		defer release()
		grown := make([]byte, 0, len(content)+int(step)+bytes.MinRead)
		buffer := bytes.NewBuffer(append(grown, content...))
		n, err := buffer.ReadFrom(io.LimitReader(body, step+1)) // one extra byte, to detect the end
		if err != nil {
			return nil, err
		}
		content = buffer.Bytes()
		if n <= step {
			return content, memory.ReserveBytes(len(content))
		}
	}
}

// extendDeadlines replaces the HTTP server's deadlines, because the call has a timeout of its own.
func (s *exchange) extendDeadlines() {
	control := http.NewResponseController(s.w)
	writeBy := time.Now().Add(s.handler.Limits.Timeout + writeTimeout)
	if s.call.method.IsStreamingClient() {
		writeBy = time.Time{} // an upload may take longer; write sets a deadline
	}
	_ = control.SetWriteDeadline(writeBy)
	if s.hasBody() {
		_ = control.SetReadDeadline(time.Time{})
	}
}

func (s *exchange) hasBody() bool { return s.r.Method == http.MethodPost && s.r.ContentLength != 0 }

// drainTimeout is how long net/http may wait for the rest of a body that the call did not read.
const drainTimeout = 5 * time.Second

// stopReading runs after the call has returned. It interrupts any read in progress and waits for it.
func (s *exchange) stopReading() {
	control := http.NewResponseController(s.w)
	if !s.readMu.TryLock() {
		_ = control.SetReadDeadline(time.Now())
		s.readMu.Lock()
		if s.r.ProtoMajor == 1 { // a failed read cancels all later requests on the connection
			s.w.Header().Set("Connection", "close")
		}
	} else if s.hasBody() && !s.drained {
		_ = control.SetReadDeadline(time.Now().Add(drainTimeout))
	}
	s.readDone = true
	s.readMu.Unlock()
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
}
