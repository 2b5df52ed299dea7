package limit

import (
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Source returns the key under which a client at host:port is limited: its IPv4 address, or its
// IPv6 /64 network, because one machine can use every address in that.
func Source(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	if ip = ip.Unmap(); ip.Is4() {
		return ip.String()
	}
	return netip.PrefixFrom(ip, 64).Masked().String()
}

// Conns limits a set of connections and shares it fairly among their sources. While there is room,
// one source may use all of it, because many users can be behind one address. Once the set is
// full, a new connection replaces the newest one of the source that has the most.
type Conns struct {
	capacity int

	mu       sync.Mutex
	sources  map[io.Closer]string
	bySource map[string][]io.Closer // oldest first; without Exempt
}

// Exempt is the source of connections that count toward the capacity but are never replaced.
const Exempt = ""

// NewConns returns an empty set.
func NewConns(capacity int) *Conns {
	return &Conns{capacity: capacity, sources: make(map[io.Closer]string), bySource: make(map[string][]io.Closer)}
}

// Add adds conn, or moves it to another source, and closes the connection that it replaces, if any.
// It reports false if the set is full and the source already has its share.
func (c *Conns) Add(conn io.Closer, source string) bool {
	replaced, ok := c.add(conn, source)
	if replaced != nil {
		replaced.Close() // without the lock: Close may call Remove
	}
	return ok
}

func (c *Conns) add(conn io.Closer, source string) (replaced io.Closer, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(conn)
	if len(c.sources) == c.capacity {
		var largest []io.Closer
		for _, conns := range c.bySource {
			if len(conns) > len(largest) {
				largest = conns
			}
		}
		// Replace a connection only if its source has at least two more than this source. Otherwise the exchange
		// would not make the shares more even.
		if len(largest) <= len(c.bySource[source])+1 {
			return nil, false
		}
		replaced = largest[len(largest)-1]
		c.remove(replaced)
	}
	c.sources[conn] = source
	if source != Exempt {
		c.bySource[source] = append(c.bySource[source], conn)
	}
	return replaced, true
}

// Remove removes conn if it is in the set.
func (c *Conns) Remove(conn io.Closer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(conn)
}

func (c *Conns) remove(conn io.Closer) {
	source, ok := c.sources[conn]
	if !ok {
		return
	}
	delete(c.sources, conn)
	c.bySource[source] = slices.DeleteFunc(c.bySource[source], func(other io.Closer) bool { return other == conn })
	if len(c.bySource[source]) == 0 {
		delete(c.bySource, source)
	}
}
