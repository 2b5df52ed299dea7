package client

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"acquired/client/contextfile"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
)

// A client discovers the cluster's members by adding a header to ordinary calls, and the node lists them in
// its response header. failover.go explains how the addresses are used.

const (
	// askMembersEvery is how long after a report of the members a busy client asks again.
	askMembersEvery = 250 * time.Millisecond
	// pollMembersEvery is how often an idle client makes a call just to get the members.
	pollMembersEvery = pingEvery
	// pollAttempts is how many nodes a poll tries.
	pollAttempts = 3
)

// memberTracker decides when to ask for the members, and saves them.
type memberTracker struct {
	fixed      bool         // Config.FixedAddresses, which disables discovery
	lastReport atomic.Int64 // when a node last listed the members, in nanoseconds since 1970

	context contextfile.File // the cluster and the configured addresses
	dir     string
	log     *slog.Logger

	mu    sync.Mutex
	saved contextfile.Members
}

func newMemberTracker(config Config) *memberTracker {
	t := &memberTracker{
		fixed: config.FixedAddresses, dir: config.MembersDir, log: config.log(),
		context: contextfile.File{Cluster: config.Cluster, Addresses: slices.Clone(config.Addresses)},
	}
	if !t.fixed {
		t.saved = t.context.ReadMembers(t.dir)
	}
	return t
}

// reportedWithin reports whether a node has reported the members within the last d.
func (t *memberTracker) reportedWithin(d time.Duration) bool {
	return time.Since(time.Unix(0, t.lastReport.Load())).Abs() < d
}

// ask adds the request for the members to a call, if one is due.
func (t *memberTracker) ask(ctx context.Context) (_ context.Context, asked bool) {
	if t.fixed || t.reportedWithin(askMembersEvery) {
		return ctx, false
	}
	return metadata.AppendToOutgoingContext(ctx, headerMembers, "grpc"), true
}

// save writes the known members to disk, if they have changed.
func (t *memberTracker) save(pool *nodePool) {
	if t.dir == "" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	members := pool.learnedMembers()
	if reflect.DeepEqual(members, t.saved) {
		return
	}
	t.saved = members
	if err := t.context.WriteMembers(t.dir, members); err != nil {
		t.log.Warn("cannot save the members of the cluster, so a restart will know only the configured addresses: "+
			"set ACQUIRED_HOME to a writable directory", "error", err)
	}
}

// learnMembers records the members that a node listed in a response header. It ignores a node with an older
// generation, whose cluster has been replaced by a rebuilt one.
func (c *Client) learnMembers(from *node, header metadata.MD) {
	values := header.Get(headerMembers)
	if len(values) == 0 || generationOf(header) < c.generation.newest.Load() {
		return
	}
	c.members.lastReport.Store(time.Now().UnixNano())
	var standbys []string
	if len(values) > 1 {
		standbys = strings.Split(values[1], ",")
	}
	c.nodes.setMembers(from, strings.Split(values[0], ","), standbys)
	c.members.save(c.nodes)
}

// learnFallbacks adds the members that a node listed while shutting down. The list may be stale, so it
// does not replace the known members.
func (c *Client) learnFallbacks(trailer metadata.MD) {
	if values := trailer.Get(headerMembers); len(values) > 0 && !c.members.fixed {
		c.nodes.addFallbacks(strings.Split(values[0], ","))
	}
}

// pollMembers keeps an idle client up to date, until it is closed.
func (c *Client) pollMembers() {
	inspect, _ := api.Find(pb.Identity_Inspect_FullMethodName)
	poll := func(ctx context.Context, n *node) error {
		_, err := c.send(c.outgoing(ctx, headerRead, string(Any)), n, inspect, &pb.InspectRequest{}, &pb.InspectResponse{})
		return err
	}
	for c.pause(c.ctx, pollMembersEvery) {
		if c.members.reportedWithin(pollMembersEvery) {
			continue
		}
		for range pollAttempts {
			n, err := c.nodes.pick("")
			if err != nil || !isRetryable(c.attempt(c.ctx, n, growingTimeout, initialAttemptTimeout, poll)) {
				break
			}
		}
	}
}
