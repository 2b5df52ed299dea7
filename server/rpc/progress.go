package rpc

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// Proxies cut a stream that carries no data, whatever pings its connection carries. So an idle stream sends progress
// messages. See docs/adr/0065-following.md.

const (
	// progressInterval is how long an idle stream stays silent.
	progressInterval = 5 * time.Second
	// progressTick aligns the progress messages of all streams. Sent together, they share the wake-ups of threads and
	// the writes to a connection, which cost more than the messages themselves.
	progressTick = progressInterval / 20

	// headerProgress is "true" if the client skips empty messages, which others would take for answers.
	headerProgress = "acquired-progress"
)

// WantsProgress reports whether the client of a stream has asked for empty messages as progress.
func WantsProgress(ctx context.Context) (bool, error) {
	wanted := false
	for _, stated := range metadata.ValueFromIncomingContext(ctx, headerProgress) {
		if stated != "true" && stated != "false" {
			return false, fault.Invalid.New("header %s is %q: it must be true or false", headerProgress, call.Truncate(stated))
		}
		wanted = stated == "true"
	}
	return wanted, nil
}

// NextProgress returns when a stream that is idle from now on must send progress.
func (s *Server) NextProgress() time.Time { return s.lastTickWithin(progressInterval) }

// lastTickWithin returns the last progressTick within the duration from now.
func (s *Server) lastTickWithin(d time.Duration) time.Time {
	sinceStart := time.Since(s.started) + d
	return s.started.Add(sinceStart.Truncate(progressTick))
}

// SendProgress sends the message every few seconds, in the background, while a handler waits for something else. The
// handler must call stop before it sends a message itself, or returns.
func (s *Server) SendProgress(stream grpc.ServerStream, message proto.Message) (stop func()) {
	p := &progressSender{server: s, stream: stream, message: message}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(time.Until(s.NextProgress()), p.send)
	return p.stop
}

// A progressSender has no goroutine between its messages.
type progressSender struct {
	server  *Server
	stream  grpc.ServerStream
	message proto.Message

	// mu is held while a message is sent, because a stream allows only one sender at a time.
	mu        sync.Mutex
	timer     *time.Timer
	isStopped bool
}

func (p *progressSender) send() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isStopped {
		return
	}
	if err := p.stream.SendMsg(p.message); err != nil {
		return // the stream has ended, which its handler notices too
	}
	p.timer.Reset(time.Until(p.server.NextProgress()))
}

func (p *progressSender) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isStopped = true
	p.timer.Stop()
}
