package client

import (
	"context"
	"errors"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// A pace says how long one attempt of a call may take.
type pace int

const (
	// hurried attempts end at their limit.
	hurried pace = iota
	// careful attempts begin with the longest limit. Hashing a password can keep a busy node silent, and
	// a second attempt would count a wrong password twice, or find a two-factor code used.
	careful
	// patient attempts outlast their limit while the node serves other reads. A long query would take just
	// as long at the next node.
	patient
	// unhurried attempts have no limit.
	unhurried
)

func paceOf(m api.Call) pace {
	switch {
	case m.Unhurried:
		return unhurried
	case m.Name == pb.Identity_LoginPassword_FullMethodName:
		return careful
	case m.Read && !m.Brief && !m.Open && !m.Alone:
		return patient
	}
	return hurried
}

// limitAttempt returns the context of an attempt. The caller must end it before it releases the node.
func (c *Client) limitAttempt(ctx context.Context, n *node, p pace, limit time.Duration) (_ context.Context, end func()) {
	if p != patient {
		return context.WithTimeout(ctx, limit)
	}
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	probing := time.AfterFunc(limit/2, func() {
		defer close(stopped)
		defer cancel()
		for c.servesReads(ctx, n, limit/2) {
			if !c.pause(ctx, limit/2) {
				return
			}
		}
	})
	return ctx, func() {
		cancel()
		if !probing.Stop() {
			<-stopped
		}
	}
}

// servesReads reports whether the node answers an empty read in time. That read has the headers of ctx, so
// unlike a health check it fails at a node that is still waiting for the state which the query requires.
func (c *Client) servesReads(ctx context.Context, n *node, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	m, err := methodOf(pb.Batch_Read_FullMethodName)
	if err != nil {
		return false
	}
	for {
		_, err = c.send(ctx, n, m, &pb.BatchRequest{Calls: []*pb.BatchCall{{}}}, new(pb.BatchResponse))
		if !errors.Is(err, fault.Unavailable) {
			return true
		}
		// The node may only be busy, or between two leaders.
		if !c.pause(ctx, within/4) {
			return false
		}
	}
}
