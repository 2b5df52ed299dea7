package jepsen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/client"
	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	claimCallers = 16
	// claimList is how many claims a caller places at once.
	claimList = 50
	// claimLimit is how many ports the project may have, and poolSize how many there are.
	claimLimit, poolSize = 2000, 2500
)

// TestClaimsUnderKills places and releases ports from 16 callers while the leader is killed and
// started again, and again. Callers want more than the limit allows: it must never be passed, no
// port may be in two claims, and none may be lost. ACQUIRED_LONG=1 makes it 100,000 claims or more.
func TestClaimsUnderKills(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{})
	operator := c.Dial()
	for _, command := range []string{
		"acl create /role/member --parents", "acl create /user/u --parents", "acl mkdir /project",
		"project create /project/p --manager /user/u",
		fmt.Sprint("claim put-resource /resource/port --units 1-", poolSize),
		fmt.Sprint("claim limit /project/p /resource/port --total ", claimLimit),
	} {
		c.Run(strings.Fields(command)...)
	}
	h, nodes := &portHolders{holders: make(map[string]string), wanted: rounds(100, 100_000)}, c.Others()
	var callers errgroup.Group
	for i := range claimCallers {
		cl := c.Dial(nodes[i%len(nodes)], nodes[(i+1)%len(nodes)])
		callers.Go(func() error { return h.call(t.Context(), cl, i) })
	}
	ended := make(chan error, 1)
	go func() { ended <- callers.Wait() }()
	every := time.Duration(rounds(2, 10)) * time.Second
	next := time.NewTimer(every)
	defer next.Stop()
	kills, slowest := 0, time.Duration(0)
	for running := true; running; {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
			running = false
		case <-next.C:
			leader := c.ActingLeader()
			killed := time.Now()
			leader.Kill()
			leader.Start()
			kills++
			if h.over.Store(kills >= rounds(2, 10)); kills < rounds(2, 1000) {
				if err := untilAnswered(func() error { // the next leader may have much to apply first
					_, err := operator.Claim.Resources(latest(t), &pb.ResourcesRequest{})
					return err
				}); err != nil {
					t.Fatal(err)
				}
				slowest = max(slowest, time.Since(killed))
				next.Reset(every)
			}
		}
	}
	if h.placed == 0 || h.refused == 0 {
		t.Errorf("%d claims placed, %d refused: want some of each", h.placed, h.refused)
	}
	wantSound(t, c)
	for _, id := range nodes {
		found, err := c.Dial(id).Claim.Verify(latest(t), &pb.VerifyClaimsRequest{})
		if err != nil || len(found.Findings) > 0 || found.Claims != 0 {
			t.Errorf("claim verify at %s: %v, %v, want no claims and no findings", id, found, err)
		}
	}
	whole := &pb.PlaceClaimsRequest{Project: "/project/p", Ids: []string{"whole"}, Items: []*pb.ClaimItem{{Resource: "/resource/port", Amount: claimLimit}}}
	res, err := operator.Claim.Place(t.Context(), whole)
	if want := fmt.Sprint("1-", claimLimit); err != nil || res.Claims[0].Items[0].Units[0] != want {
		t.Errorf("at the end a claim gets %v, %v, want %s", res, err, want)
	}
	t.Logf("%d claims placed and released, %d refused, %d leaders killed, the next answered after %s at most", h.placed, h.refused, kills, slowest)
}

// portHolders knows which claim has a port, as far as the callers were told.
type portHolders struct {
	sync.Mutex
	holders                 map[string]string
	wanted, placed, refused int
	// over is set when the callers may end.
	over atomic.Bool
}

// enough says whether a caller may end.
func (h *portHolders) enough() bool {
	h.Lock()
	defer h.Unlock()
	return h.over.Load() && h.placed >= h.wanted
}

// call places lists of claims of one to three ports, and releases each after the next was placed.
// What got no answer is sent again under its ids.
func (h *portHolders) call(ctx context.Context, cl *client.Client, caller int) error {
	var before []*pb.PlacedClaim
	for n := 0; ; n++ {
		var made []*pb.PlacedClaim
		last := h.enough()
		if !last {
			var err error
			if made, err = h.place(ctx, cl, fmt.Sprintf("%d-%d", caller, n), uint64(1+(caller+n)%3)); err != nil {
				return err
			}
		}
		if len(before) > 0 {
			h.leave(before)
			release := &pb.ReleaseClaimsRequest{}
			for _, c := range before {
				release.Ids = append(release.Ids, c.Id)
			}
			if err := untilAnswered(func() error {
				_, err := cl.Claim.Release(ctx, release)
				return err
			}); err != nil {
				return err
			}
		}
		if last {
			return nil
		}
		before = made
	}
}

// place gives the claims for which there is room.
func (h *portHolders) place(ctx context.Context, cl *client.Client, id string, ports uint64) (made []*pb.PlacedClaim, err error) {
	req := &pb.PlaceClaimsRequest{
		Project: "/project/p", AtLeast: 1, Items: []*pb.ClaimItem{{Resource: "/resource/port", Amount: ports}},
	}
	for i := range claimList {
		req.Ids = append(req.Ids, fmt.Sprintf("%s-%d", id, i))
	}
	err = untilAnswered(func() error {
		res, err := cl.Claim.Place(ctx, req)
		made = res.GetClaims()
		return err
	})
	h.Lock()
	defer h.Unlock()
	h.refused += claimList - len(made)
	if errors.Is(err, fault.Insufficient) {
		return nil, nil
	}
	for _, c := range made {
		err = cmp.Or(err, h.take(c))
	}
	return made, err
}

// untilAnswered makes a call again for as long as nobody answers it.
func untilAnswered(call func() error) error {
	for {
		if err := call(); !errors.Is(err, fault.Unavailable) {
			return err
		}
	}
}

// take notes who has the units of a claim, which nobody may have.
func (h *portHolders) take(c *pb.PlacedClaim) error {
	for _, unit := range unitsOf(c) {
		if other, taken := h.holders[unit]; taken {
			return fmt.Errorf("port %s is in the claims %s and %s", unit, other, c.Id)
		}
		h.holders[unit] = c.Id
	}
	h.placed++
	if len(h.holders) > claimLimit {
		return fmt.Errorf("%d ports are claimed, at most %d may be", len(h.holders), claimLimit)
	}
	return nil
}

// leave forgets who has the units of claims, before these are released.
func (h *portHolders) leave(all []*pb.PlacedClaim) {
	h.Lock()
	defer h.Unlock()
	for _, c := range all {
		for _, unit := range unitsOf(c) {
			delete(h.holders, unit)
		}
	}
}

// unitsOf gives each port of a claim.
func unitsOf(c *pb.PlacedClaim) (all []string) {
	for _, units := range c.Items[0].Units {
		var first, last int
		if n, _ := fmt.Sscanf(units, "%d-%d", &first, &last); n == 1 {
			last = first
		}
		for port := first; port <= last; port++ {
			all = append(all, fmt.Sprint(port))
		}
	}
	return all
}
