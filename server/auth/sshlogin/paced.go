package sshlogin

import (
	"bytes"
	"encoding/binary"
	"net"
	"sync"
)

// This file limits how much an SSH client can make the library (golang.org/x/crypto/ssh) buffer. It wraps the
// connection, finds the boundaries of the incoming packets, and stops reading while too many packets are unhandled.

const (
	// maxAhead is how many unhandled packets the library may hold. The library buffers 16 packets, and a 17th
	// blocks its reading goroutine. If the library then gives up on the connection, before or after authentication,
	// that goroutine leaks along with all its packets.
	maxAhead = 12
	// maxRead is how many bytes a client may send before it gets its credential. A login that tries 6 keys of the
	// maximum size needs less than a third of this.
	maxRead = 128 << 10
)

// A pacedConn is a connection whose Read blocks while maxAhead or maxRead is reached. This bounds the memory that a
// client can make the library hold, and ensures that the memory is freed. Packets are delimited by their length
// field, which AES-GCM leaves unencrypted, so the server must offer no other cipher.
type pacedConn struct {
	net.Conn
	frames frames // used only by the reading goroutine

	mu       sync.Mutex
	turn     *sync.Cond
	ahead    int // packets that were read, but are not known to have been handled
	read     int // bytes
	draining bool
	closed   bool
}

func newPacedConn(conn net.Conn) *pacedConn {
	c := &pacedConn{Conn: conn}
	c.turn = sync.NewCond(&c.mu)
	return c
}

// Read reads at most to the end of a packet.
func (c *pacedConn) Read(p []byte) (int, error) {
	left, draining := c.await()
	if draining {
		return c.discard(p)
	}
	n, err := c.Conn.Read(p[:min(len(p), left, c.frames.left())])
	packets := c.frames.take(p[:n])
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read += n
	c.ahead += packets
	return n, err
}

// await blocks until the limits allow another read, or the connection is draining or closed. It returns how many
// bytes may be read.
func (c *pacedConn) await() (left int, draining bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for (c.ahead >= maxAhead || c.read >= maxRead) && !c.draining && !c.closed {
		c.turn.Wait()
	}
	return max(maxRead-c.read, 1), c.draining // at least 1, so that reading a closed connection returns its error
}

// discard reads until the client ends the connection.
func (c *pacedConn) discard(p []byte) (int, error) {
	for {
		if _, err := c.Conn.Read(p); err != nil {
			return 0, err
		}
	}
}

// Write sends a packet, and counts one incoming packet as handled. The library writes one packet at a time, and one
// for each packet that it reads.
func (c *pacedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.used()
	return n, err
}

// used records that one incoming packet has been handled, which makes room for another.
func (c *pacedConn) used() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead = max(c.ahead-1, 0)
	c.turn.Broadcast()
}

// drain makes Read discard all further input. From then on, the library sees only the end of the connection.
func (c *pacedConn) drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	c.turn.Broadcast()
}

// Close closes the connection.
func (c *pacedConn) Close() error {
	err := c.Conn.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.turn.Broadcast()
	return err
}

// frames finds the packet boundaries in a client's byte stream. The stream has three phases: text lines up to the
// SSH version line, unencrypted packets up to the first NEWKEYS packet, and then packets encrypted ("sealed") with
// AES-GCM. The zero value is at the start of the stream.
type frames struct {
	versioned bool
	line      []byte // at most 4 bytes of the line
	head      []byte // of the packet
	body      int    // bytes of the packet that are to come after the head
	sealed    bool
}

const (
	// A packet's head is its length (4 bytes), its padding length (1 byte) and, if it is unencrypted, its message
	// type (1 byte). No packet is shorter than the head.
	headSize    = 6
	tagSize     = 16
	typeNewKeys = 21
)

// left returns how many bytes can be read without passing the end of the current line, head or packet.
func (f *frames) left() int {
	switch {
	case !f.versioned:
		return 1
	case len(f.head) < headSize:
		return headSize - len(f.head)
	}
	return f.body
}

// take consumes bytes that were read, of which there must be at most left(). It returns 1 if they complete a
// packet, and otherwise 0.
func (f *frames) take(p []byte) (packets int) {
	switch {
	case len(p) == 0:
		return 0
	case !f.versioned:
		f.takeVersion(p[0])
		return 0
	case len(f.head) < headSize:
		f.takeHead(p)
	default:
		f.body -= len(p)
	}
	if len(f.head) < headSize || f.body > 0 {
		return 0
	}
	f.sealed = f.sealed || f.head[headSize-1] == typeNewKeys
	f.head = f.head[:0]
	return 1
}

func (f *frames) takeVersion(b byte) {
	if b == '\n' {
		f.versioned = bytes.Equal(f.line, []byte("SSH-"))
		f.line = f.line[:0]
	} else if len(f.line) < 4 {
		f.line = append(f.line, b)
	}
}

// takeHead collects the head of a packet, and then computes the length of the rest. It need not validate the
// length, because the library refuses a length that is out of bounds.
func (f *frames) takeHead(p []byte) {
	f.head = append(f.head, p...)
	if len(f.head) < headSize {
		return
	}
	// The length field counts neither its own 4 bytes nor the authentication tag.
	f.body = int(binary.BigEndian.Uint32(f.head)) + 4 - headSize
	if f.sealed {
		f.body += tagSize
	}
}
