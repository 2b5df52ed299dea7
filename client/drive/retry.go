package drive

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// attempts is how often a transfer is tried, apart from the attempts during an outage.
	attempts       = 6
	firstBackoff   = 100 * time.Millisecond
	longestBackoff = 5 * time.Second
)

// Details of the unavailable faults of a transfer.
const (
	// detailTransfer marks the failure of an HTTP request, as opposed to a call of the API.
	detailTransfer = "transfer"
	// transferUnreachable is a server that is down or overloaded, and transferFailed any other failure.
	transferUnreachable = "unreachable"
	transferFailed      = "failed"
)

// detailOf returns a detail of a fault, or "".
func detailOf(err error, key string) string {
	if f, ok := errors.AsType[*fault.Fault](err); ok {
		return f.Details[key]
	}
	return ""
}

// isOutage reports whether an error may end when a store or a node has restarted.
func isOutage(err error) bool {
	needsOperator := fault.NeedsUpgrade(err) || detailOf(err, "low_disk") != "" || detailOf(err, "outside") == "drill"
	return errors.Is(err, fault.Unavailable) && !needsOperator && detailOf(err, detailTransfer) != transferFailed
}

// backoff spaces the attempts of one call or transfer.
type backoff struct {
	client *Client
	// outageBegan is when the first attempt met an outage.
	outageBegan time.Time
	pauses      int
}

// ridesOut reports whether err is an outage that has not yet lasted for Options.RetryFor.
func (b *backoff) ridesOut(err error) bool {
	if !isOutage(err) {
		return false
	}
	if b.outageBegan.IsZero() {
		b.outageBegan = time.Now()
	}
	if time.Since(b.outageBegan) >= b.client.retryFor {
		return false
	}
	b.client.retrying(err)
	return true
}

// pause waits twice as long as the last time, less a random part, so that clients do not return together.
func (b *backoff) pause(ctx context.Context) error {
	longest := min(firstBackoff<<min(b.pauses, 10), longestBackoff)
	b.pauses++
	return sleep(ctx, longest-rand.N(longest/4))
}

// rideOut repeats a call of the API during an outage.
func (c *Client) rideOut(ctx context.Context, call func() error) error {
	retry := backoff{client: c}
	for {
		err := call()
		if ctx.Err() != nil || !retry.ridesOut(err) || retry.pause(ctx) != nil {
			return err
		}
	}
}

// A transfer is one HTTP request for a range of a file.
type transfer struct {
	// path names the file in errors.
	path string
	// sign returns a request. It is called again for each retry, because requests expire.
	sign func(ctx context.Context, retry bool) (*pb.DriveTransfer, error)
	// send makes one attempt. It passes the bytes through the meter.
	send func(ctx context.Context, signed *pb.DriveTransfer, m *meter) error
}

// run retries a transfer that fails as unavailable.
func (c *Client) run(ctx context.Context, t transfer) error {
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	retry, failures := backoff{client: c}, 0
	for {
		err := c.attempt(ctx, t, retry.pauses > 0)
		if ctx.Err() != nil && err != nil {
			return ctx.Err()
		}
		if !retry.ridesOut(err) {
			failures++
			waitedEnough := isOutage(err) && c.retryFor > 0
			if detailOf(err, detailTransfer) == "" || failures == attempts || waitedEnough {
				return err
			}
		}
		if err := retry.pause(ctx); err != nil {
			return err
		}
	}
}

func (c *Client) attempt(ctx context.Context, t transfer, isRetry bool) error {
	signed, err := t.sign(ctx, isRetry)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m := &meter{client: c, stall: time.AfterFunc(c.stall, cancel)}
	err = t.send(ctx, signed, m)
	m.stop(err != nil)
	return fault.In(t.path, err)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
