package testbed

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// The hosts have the addresses 198.18.0.1 and up, from the range for benchmarks (RFC 2544). The
// last byte is the host number: the nodes are 1 to n, and the clients are clientHost.
const (
	clientHost = 100
	mtu        = 16000 // fewer packets cost less CPU
)

func hostAddress(host int) string { return "198.18.0." + strconv.Itoa(host) }

// ClientAddress is the IP address at which the nodes reach the runner.
func ClientAddress() string { return hostAddress(clientHost) }

// Rule degrades the packets that some nodes send to some others.
type Rule struct {
	// Match selects the links, by node number.
	Match func(from, to int) bool
	// Loss and Duplication are probabilities.
	Loss, Duplication float64
	// Each packet is delayed by Delay and a random part of Jitter, which also reorders packets.
	Delay, Jitter time.Duration

	counts Counts
}

// Counts is what a Rule did to the packets that it matched.
type Counts struct {
	Matched, Dropped, Duplicated int
}

// Network routes IP packets between the TUN devices of the hosts. It is the only connection between
// their namespaces, so its counters are exact, and it needs neither netem nor a firewall.
type Network struct {
	mu      sync.Mutex
	random  *rand.Rand
	devices map[int]*os.File
	rules   map[*Rule]bool

	latency   time.Duration
	inTransit chan heldPacket // in the order in which they are due
}

// heldPacket is a packet that waits for the latency of the network.
type heldPacket struct {
	data []byte
	to   *os.File
	due  time.Time
}

// NewNetwork returns a network with the calling process as its client. Packets between hosts take at
// least the latency, which does not reorder them.
func NewNetwork(seed uint64, latency time.Duration) (*Network, error) {
	if !Isolated() {
		return nil, errors.New("the testbed needs namespaces of its own")
	}
	n := &Network{
		random: rand.New(rand.NewPCG(seed, 1)), devices: make(map[int]*os.File), rules: make(map[*Rule]bool),
		latency: latency, inTransit: make(chan heldPacket, 4096),
	}
	go func() {
		for packet := range n.inTransit {
			sleepUntil(packet.due)
			_, _ = packet.to.Write(packet.data)
		}
	}()
	return n, n.attach(clientHost)
}

// attach creates the device of a host in the network namespace of the calling thread.
func (n *Network) attach(host int) error {
	name := "host" + strconv.Itoa(host)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		unix.Close(fd)
		return fmt.Errorf("create device %s: %w", name, err)
	}
	device := os.NewFile(uintptr(fd), name)
	n.mu.Lock()
	n.devices[host] = device
	n.mu.Unlock()
	go n.route(host, device)
	setup := fmt.Sprintf("ip link set lo up && ip address add %s/24 dev %s && ip link set %[2]s mtu %d up", hostAddress(host), name, mtu)
	_, err = run("sh", "-c", setup)
	return err
}

// route forwards the packets that a host sends.
func (n *Network) route(from int, device *os.File) {
	const (
		ipv4Header      = 20
		destinationHost = 19 // the last byte of the destination address
	)
	buffer := make([]byte, mtu)
	for {
		size, err := device.Read(buffer)
		if err != nil {
			return
		}
		packet := buffer[:size]
		if size < ipv4Header || packet[0]>>4 != 4 {
			continue
		}
		to, copies, delay := n.decide(from, int(packet[destinationHost]))
		for range copies {
			// A packet that cannot be written is lost, as on any network.
			if delay == 0 {
				_, _ = to.Write(packet)
				continue
			}
			held := append([]byte(nil), packet...)
			if delay == n.latency {
				n.inTransit <- heldPacket{held, to, time.Now().Add(delay)}
				continue
			}
			time.AfterFunc(delay, func() { _, _ = to.Write(held) })
		}
	}
}

// decide applies the rules to one packet. Clients always reach every node.
func (n *Network) decide(from, to int) (device *os.File, copies int, delay time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if device = n.devices[to]; device == nil {
		return nil, 0, 0
	}
	if from == clientHost || to == clientHost {
		return device, 1, 0
	}
	copies, delay = 1, n.latency
	for rule := range n.rules {
		if !rule.Match(from, to) {
			continue
		}
		rule.counts.Matched++
		delay += rule.Delay + time.Duration(n.random.Float64()*float64(rule.Jitter))
		switch {
		case n.random.Float64() < rule.Loss:
			rule.counts.Dropped++
			copies = 0
		case n.random.Float64() < rule.Duplication:
			rule.counts.Duplicated++
			copies *= 2
		}
	}
	return device, copies, delay
}

// Add applies a rule until it is removed.
func (n *Network) Add(rule *Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rules[rule] = true
}

// Remove stops applying a rule.
func (n *Network) Remove(rule *Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.rules, rule)
}

// Counts returns what a rule has done so far.
func (n *Network) Counts(rule *Rule) Counts {
	n.mu.Lock()
	defer n.mu.Unlock()
	return rule.counts
}
