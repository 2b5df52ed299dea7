package client

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

const (
	// renewTimeout is how long it may take to get a credential.
	renewTimeout = 30 * time.Second
	// renewPause is how long a client waits after a failure, while it has a credential.
	renewPause = 10 * time.Second
)

// caller is who calls: the token or name that calls show, and how to get the next one.
type caller struct {
	// renew is nil when there is no next one.
	renew func(context.Context) (*pb.Credential, error)
	log   *slog.Logger
	// ctx ends with the client.
	ctx context.Context

	mu sync.Mutex
	// bearer is what calls show; empty is nothing.
	bearer string
	// After due another one is asked for. Until ends calls go on with this one.
	due, ends time.Time
	// running is nil unless one is being asked for.
	running *renewal
}

// renewal is one time that a credential is asked for. The fields hold once done is closed.
type renewal struct {
	done   chan struct{}
	bearer string
	err    error
}

// authorize gives ctx with what the caller shows to a node, and that.
func (c *caller) authorize(ctx context.Context, m api.Call) (_ context.Context, bearer string, err error) {
	if token, ok := tokenOf(ctx); ok {
		// It is not the caller's bearer, so a refusal renews nothing.
		return metadata.AppendToOutgoingContext(ctx, headerAuthorization, authorizationFor(token)), "", nil
	}
	if c.renew != nil && m.Open {
		return ctx, "", nil // it may be the call that gives the credential
	}
	if bearer, err = c.show(ctx); bearer == "" || err != nil {
		return ctx, "", err
	}
	return metadata.AppendToOutgoingContext(ctx, headerAuthorization, authorizationFor(bearer)), bearer, nil
}

// show gives what calls show now. It waits only if there is nothing that is good.
func (c *caller) show(ctx context.Context) (string, error) {
	c.mu.Lock()
	now := time.Now()
	if c.renew == nil || now.Before(c.due) {
		defer c.mu.Unlock()
		return c.bearer, nil
	}
	if c.running == nil {
		c.running = &renewal{done: make(chan struct{})}
		go c.run(c.running)
	}
	bearer, isGood, running := c.bearer, now.Before(c.ends), c.running
	c.mu.Unlock()
	if isGood {
		return bearer, nil
	}
	select {
	case <-running.done:
		return running.bearer, running.err
	case <-ctx.Done():
		return "", fault.Unserved(fault.Definite, "no credential in time")
	}
}

// run asks for a credential.
func (c *caller) run(r *renewal) {
	ctx, cancel := context.WithTimeout(c.ctx, renewTimeout)
	defer cancel()
	credential, err := c.renew(ctx)
	if err == nil && (credential.GetToken() == "" || !isVisible(credential.GetToken())) {
		err = errors.New("it is no token")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(r.done)
	c.running = nil
	now := time.Now()
	if err != nil {
		r.err = notRenewed(err)
		c.log.WarnContext(ctx, "no new credential", "error", err, "expires", c.ends)
		c.due = now.Add(min(renewPause, c.ends.Sub(now)))
		return
	}
	r.bearer = credential.Token
	c.bearer = credential.Token
	c.due, c.ends = timesOf(credential, now)
	c.log.InfoContext(ctx, "new credential", "subject", credential.Subject, "expires", c.ends)
}

// timesOf says when to renew a credential and when it ends. One that does not say when it
// ends, or by our clock has ended already, is good until a node refuses it.
func timesOf(credential *pb.Credential, now time.Time) (due, ends time.Time) {
	ends = time.Unix(credential.ExpiresUnix, 0)
	lifetime := ends.Sub(now)
	if lifetime <= 0 {
		ends = now.AddDate(100, 0, 0)
		return ends, ends
	}
	return now.Add(lifetime / 3 * 2), ends
}

// notRenewed gives the fault of calls that have no credential. Nodes that do not answer may
// do so later.
func notRenewed(err error) error {
	if errors.Is(err, fault.Unavailable) {
		return fault.Unserved(fault.Definite, "no new credential: %v", err)
	}
	return fault.Unauthenticated.New("no new credential: %v", err)
}

// refused reports whether a call that a node did not accept with the bearer can be made
// again with another one.
func (c *caller) refused(bearer string) bool {
	if c.renew == nil || bearer == "" {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.bearer == bearer {
		c.due, c.ends = time.Time{}, time.Time{}
	}
	return true
}

// wait waits until nothing of it runs. The context of the client has ended.
func (c *caller) wait() {
	c.mu.Lock()
	running := c.running
	c.mu.Unlock()
	if running != nil {
		<-running.done
	}
}
