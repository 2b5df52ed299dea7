package rest

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"acquired/server/internal/limit"
)

// reserver is implemented by an argument of RecvMsg that bounds the memory of requests.
type reserver interface {
	// ReserveBacklog allows n bytes to be read before ReserveBytes, or refuses at once.
	ReserveBacklog(n int) (release func(), err error)
	// These wait until a request of that size may be read or decoded.
	ReserveBytes(n int) error
	ReserveElements(n int) error
}

type unlimited struct{}

func (unlimited) ReserveBacklog(int) (func(), error) { return func() {}, nil }
func (unlimited) ReserveBytes(int) error             { return nil }
func (unlimited) ReserveElements(int) error          { return nil }

// probeLength is how much of a body of unknown length is read before it is assumed to be large.
const probeLength = 64 << 10

// readBody reserves memory for the body and reads it. Over maxLength it returns an
// *http.MaxBytesError.
func (s *exchange) readBody(maxLength int64, memory reserver) ([]byte, error) {
	body, length := http.MaxBytesReader(s.w, s.r.Body, maxLength), s.r.ContentLength
	if length > maxLength {
		// Many clients read the response only after they have sent the request.
		_, err := io.Copy(io.Discard, body)
		return nil, err
	}
	var start []byte
	if length < 0 {
		var err error
		if start, err = io.ReadAll(io.LimitReader(body, probeLength)); err != nil || len(start) < probeLength {
			return start, err
		}
		length = maxLength
	}
	if s.r.ProtoMajor == 2 && length > probeLength {
		// One unread request cannot use up the connection's window.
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

// readBeforeWaiting appends a large HTTP/2 body to content, and only then waits for its turn. Unread, it
// would use up the connection's window, and so block the requests that it waits for.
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
		n, err := buffer.ReadFrom(io.LimitReader(body, step+1)) // one more, to find the end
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

// stopReading is called when the call is over. It interrupts a read in progress and waits for it.
func (s *exchange) stopReading() {
	control := http.NewResponseController(s.w)
	if !s.reading.TryLock() {
		_ = control.SetReadDeadline(time.Now())
		s.reading.Lock()
		if s.r.ProtoMajor == 1 { // a failed read cancels all later requests on the connection
			s.w.Header().Set("Connection", "close")
		}
	} else if s.hasBody() && !s.drained {
		_ = control.SetReadDeadline(time.Now().Add(drainTimeout))
	}
	s.read = true
	s.reading.Unlock()
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
}
