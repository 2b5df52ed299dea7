//go:build !quick

package clustertest

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/servertest"
)

// followPayments uses the client's iterator, from now on, for the journal of /account/a.
func followPayments(ctx context.Context, c *client.Client) *followedRead {
	f := new(followedRead)
	go func() {
		for page, err := range c.FollowChanges(ctx, &pb.FeedChangesRequest{Kinds: []string{"journal"}, Under: "/account/a", Limit: 2}) {
			f.add(page, err)
		}
	}()
	return f
}

func (f *followedRead) wantPayments(t *testing.T, end answer, want ...string) {
	t.Helper()
	pages, err := f.settled()
	var got []string
	for _, page := range pages {
		for _, change := range page.(*pb.FeedChangesResponse).Changes {
			got = append(got, change.Journal.Id)
		}
	}
	if !slices.Equal(got, want) || !end.is(err) {
		t.Fatalf("got %q and %v, want %q and %v", got, err, want, end)
	}
}

func TestFeedStreamIsWokenOnlyByItsChanges(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTP}, func(t *testing.T, s *followSite) {
		f := followPayments(t.Context(), s.As(balanceReader))
		wait(t, time.Second)
		s.payOne("/account/a")
		f.wantPayments(t, served, "follow1")
		// To describe that payment, the stream has read the bank's account, so the bank's next one wakes it once.
		s.payOne("/account/b")
		synctest.Wait()
		runs := metric(t, s.Cluster, "node1", "acquired_followed_runs_total")
		s.payOne("/account/b")
		synctest.Wait()
		if got := metric(t, s.Cluster, "node1", "acquired_followed_runs_total"); got != runs {
			t.Errorf("after a transfer between other accounts: got %v runs, want still %v", got, runs)
		}

		before, _ := f.settled()
		wait(t, 5*time.Second)
		after, _ := f.settled()
		if len(after) != len(before)+1 || after[len(before)].(client.Paged).GetCursor() == before[len(before)-1].(client.Paged).GetCursor() {
			t.Errorf("got %v after %v, want one more page, with a newer cursor", after, before)
		}

		succeeds(t)(s.Operator().Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: balanceReader}))
		wait(t, time.Second)
		f.wantPayments(t, answer{fault.Unauthenticated, "revoked"}, "follow1")
	})
}

func TestFeedIteratorSurvivesNodesAndEndsAtARestore(t *testing.T) {
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		backup := save(t, s.Operator(), "node1")
		f := followPayments(t.Context(), s.Dial())
		var want []string
		for _, node := range s.IDs() {
			wait(t, time.Second)
			s.StopNode(node)
			for range 3 {
				s.payOne("/account/a")
				want = append(want, fmt.Sprint("follow", s.payments))
			}
			wait(t, 3*time.Second)
			f.wantPayments(t, served, want...)
			s.StartNode(node)
			s.WaitReady(node)
		}
		succeeds(t)(restore(t.Context(), s.Operator(), leaderOf(t, s.Operator()), backup))
		wait(t, 3*time.Second)
		f.wantPayments(t, answer{fault.Conflict, "a backup was restored"}, want...)
	})
}

func TestFeedStreamsShareTheLimitOfFollowers(t *testing.T) {
	limit := func(c *server.Config) { c.Limits = server.Limits{Calls: 64, PrincipalCalls: 4} }
	testFollowing(t, servertest.Options{Nodes: 1, Configure: limit}, func(t *testing.T, s *followSite) {
		c := s.As(balanceReader)
		followBalance(t.Context(), c).wantBalances(t, served, "0.00")
		followPayments(t.Context(), c).wantPayments(t, served)
		followPayments(t.Context(), c).wantPayments(t, answer{fault.Exhausted, "the limit is 2 for one caller"})
		followPayments(t.Context(), s.Dial()).wantPayments(t, served)
	})
}

func TestFeedOverREST(t *testing.T) {
	testFollowing(t, servertest.Options{Nodes: 1, Configure: withHTTPS}, func(t *testing.T, s *followSite) {
		web := overHTTPS(t, s.Cluster, "node1", nil)
		request, err := http.NewRequestWithContext(t.Context(), "GET", web.base+"/v1/feed/follow?kinds=journal", nil)
		succeeds(t)(request, err)
		request.Header.Set("Authorization", "Bearer "+s.Credential(balanceReader).Token)
		response, err := web.client.Do(request)
		succeeds(t)(response, err)
		defer response.Body.Close()
		lines := bufio.NewScanner(response.Body)
		for _, want := range []int{0, 1} {
			lines.Scan()
			page := new(pb.FeedChangesResponse)
			if err := protojson.Unmarshal(lines.Bytes(), page); err != nil || len(page.Changes) != want || page.Cursor == "" {
				t.Fatalf("got %s (%v), want a cursor and %d changes", lines.Text(), err, want)
			}
			s.payOne("/account/a")
		}
	})
}
