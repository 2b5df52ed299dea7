package sshlogin

import (
	"cmp"
	"time"

	"acquired/proto/fault"
)

// Limits bound the resources that clients may use. A zero field selects its default.
type Limits struct {
	// Connections is the maximum number of open connections. The default is 64.
	Connections int
	// PerSource is the maximum number of open connections from one source, which is an IPv4 address or an IPv6 /64
	// network. The default is 8.
	PerSource int
	// HandshakeTimeout is how long a client may take to authenticate. The client then has the same time again to
	// receive its credential and disconnect. The default is 10 seconds.
	HandshakeTimeout time.Duration
	// KeysTried is how many keys may be refused before the whole connection is refused. The default is 6.
	KeysTried int
	// SourceRate and SourceBurst limit the rate of new connections from one source. The defaults are 10 per second,
	// with bursts of 20.
	SourceRate  float64
	SourceBurst int
	// TotalRate and TotalBurst are the same limits for all sources together. The defaults are 100 and 200.
	TotalRate  float64
	TotalBurst int
	// Sources is how many sources are tracked for rate limiting. The default is 4096, and the value is raised to at
	// least Connections+1. The least recently seen source is evicted first.
	Sources int
}

// complete validates the limits, and fills in the defaults.
func (l Limits) complete() (Limits, error) {
	for _, limit := range []struct {
		name  string
		value float64
	}{
		{"Connections", float64(l.Connections)}, {"PerSource", float64(l.PerSource)},
		{"HandshakeTimeout", float64(l.HandshakeTimeout)}, {"KeysTried", float64(l.KeysTried)},
		{"SourceRate", l.SourceRate}, {"SourceBurst", float64(l.SourceBurst)},
		{"TotalRate", l.TotalRate}, {"TotalBurst", float64(l.TotalBurst)}, {"Sources", float64(l.Sources)},
	} {
		if !(limit.value >= 0) {
			return Limits{}, fault.Invalid.New("ssh login limit %s is %v, but must be positive, or 0 for the default", limit.name, limit.value)
		}
	}
	l.Connections = cmp.Or(l.Connections, 64)
	l.PerSource = cmp.Or(l.PerSource, 8)
	l.HandshakeTimeout = cmp.Or(l.HandshakeTimeout, 10*time.Second)
	l.KeysTried = cmp.Or(l.KeysTried, 6)
	l.SourceRate = cmp.Or(l.SourceRate, 10)
	l.SourceBurst = cmp.Or(l.SourceBurst, 20)
	l.TotalRate = cmp.Or(l.TotalRate, 100)
	l.TotalBurst = cmp.Or(l.TotalBurst, 200)
	l.Sources = max(cmp.Or(l.Sources, 4096), l.Connections+1)
	return l, nil
}
