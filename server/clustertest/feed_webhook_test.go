//go:build !quick

package clustertest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// pageInbox is a webhook that keeps the ids of the transfers that it accepts.
type pageInbox struct {
	url string

	mu        sync.Mutex
	isDown    bool
	transfers []string
}

// newPageInbox must be called outside the bubble of virtual time.
func newPageInbox(t *testing.T) *pageInbox {
	in := new(pageInbox)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct {
			Type string
			Data json.RawMessage
		}
		page := new(pb.FeedChangesResponse)
		if json.NewDecoder(r.Body).Decode(&message) != nil || message.Type != "changes" || protojson.Unmarshal(message.Data, page) != nil {
			t.Errorf("got %+v, want a page", message)
		}
		in.mu.Lock()
		defer in.mu.Unlock()
		if in.isDown {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		for _, change := range page.Changes {
			in.transfers = append(in.transfers, change.Journal.GetId())
		}
	}))
	t.Cleanup(server.Close)
	in.url = server.URL
	return in
}

func (in *pageInbox) setDown(isDown bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.isDown = isDown
}

func (in *pageInbox) want(t *testing.T, transfers ...string) {
	t.Helper()
	wait(t, 20*time.Second)
	in.mu.Lock()
	defer in.mu.Unlock()
	if !slices.Equal(in.transfers, transfers) {
		t.Fatalf("the webhook got %q, want %q", in.transfers, transfers)
	}
}

func (s *followSite) putJournalWebhook(in *pageInbox, cursor string) {
	s.t.Helper()
	succeeds(s.t)(s.Operator().Notify.PutWebhook(s.t.Context(), &pb.PutWebhookRequest{Name: "books", Url: in.url, Changes: []string{"journal"}, StartAt: cursor}))
}

func (s *followSite) onlyDestination() *pb.NotificationDestination {
	s.t.Helper()
	res, err := s.Operator().Notify.Destinations(s.t.Context(), &pb.DestinationsRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return res.Destinations[0]
}

func TestWebhookGetsEachChangeInOrder(t *testing.T) {
	in := newPageInbox(t)
	testFollowing(t, servertest.Options{}, func(t *testing.T, s *followSite) {
		s.payOne("/account/a") // before the webhook exists
		s.putJournalWebhook(in, "")
		s.payOne("/account/a")
		in.want(t, "follow2")

		in.setDown(true)
		s.payOne("/account/a")
		in.want(t, "follow2")
		if d := s.onlyDestination(); !strings.Contains(d.Error, "400") {
			t.Errorf("got the error %q, want the webhook's status", d.Error)
		}
		s.StopNode(leaderOf(t, s.Operator()))
		s.payOne("/account/b")
		in.setDown(false)
		s.putJournalWebhook(in, "") // ends the backoff, and must keep the place
		in.want(t, "follow2", "follow3", "follow4")

		before := s.onlyDestination()
		wait(t, time.Minute)
		if d := s.onlyDestination(); d.Error != "" || d.Delivered != 3 || d.Cursor != before.Cursor {
			t.Errorf("got %v, want 3 changes, no error, and still the cursor %s", d, before.Cursor)
		}
	})
}

func TestWebhookFromTheOldestChangeNoticesARestore(t *testing.T) {
	in := newPageInbox(t)
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		s.payOne("/account/a")
		in.setDown(true)
		s.putJournalWebhook(in, "oldest")
		succeeds(t)(restore(t.Context(), s.Operator(), "node1", save(t, s.Operator(), "node1")))
		in.setDown(false)
		s.payOne("/account/a")
		in.want(t)
	})
}

func TestWebhookStopsAtARestore(t *testing.T) {
	in := newPageInbox(t)
	testFollowing(t, servertest.Options{Nodes: 1}, func(t *testing.T, s *followSite) {
		s.putJournalWebhook(in, "")
		backup := save(t, s.Operator(), "node1")
		s.payOne("/account/a")
		s.putJournalWebhook(in, "") // the restore keeps these newer settings
		in.want(t, "follow1")

		succeeds(t)(restore(t.Context(), s.Operator(), "node1", backup))
		s.payOne("/account/a")
		in.want(t, "follow1")
		if d := s.onlyDestination(); !strings.Contains(d.Error, "a backup was restored") {
			t.Errorf("got the error %q, want the restore", d.Error)
		}

		s.putJournalWebhook(in, "now")
		s.payOne("/account/a")
		in.want(t, "follow1", "follow3")
	})
}
