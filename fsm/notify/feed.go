package notify

import (
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// A webhook can get pages of the feed of changes instead of events. Nothing is queued for it: the destination only
// stores how far it has come, and the leader reads the next page when it sends it.

// cursorRenewal is how often the cursor of a webhook without changes is stored, so that it never gets too old.
const cursorRenewal = 60 * 60 * calendar.Second

// FollowsFeed reports whether the destination gets changes instead of events.
func (s *Settings) FollowsFeed() bool { return len(s.Changes) > 0 }

// IsPaused reports whether the destination waits after a failure at the log time now.
func (d *Destination) IsPaused(now int64) bool { return now < d.retryAt }

// NeedsNewCursor reports whether to record the cursor of a page without changes.
func (d *Destination) NeedsNewCursor(now int64) bool {
	return d.Error != "" || now-d.cursorTime > cursorRenewal
}

// checkFeedSettings validates a request. The server has checked its kinds and its cursor against the feed.
func checkFeedSettings(stored *Destination, req *pb.PutWebhookRequest) error {
	switch {
	case len(req.Changes) > 0 && len(req.Events) > 0:
		return fault.Invalid.New("a webhook gets either events or changes: create one webhook for each")
	case len(req.Changes) == 0 && req.StartAt != "":
		return fault.Invalid.New("only a webhook for changes can start at a cursor")
	case len(req.Changes) > maxListed:
		return fault.Invalid.New("too many kinds of changes: %d given, and the limit is %d", len(req.Changes), maxListed)
	case stored.Name != "" && stored.FollowsFeed() != (len(req.Changes) > 0):
		return fault.Conflict.New("webhook %s cannot switch between events and changes: repeat its settings, or remove it first", fault.Quote(req.Name))
	}
	return nil
}

// followFeed stores the kinds. Without a new cursor, an existing webhook goes on where it was.
func (d *Destination) followFeed(tx *command.Tx, req *pb.PutWebhookRequest) {
	d.Changes = slices.Compact(slices.Sorted(slices.Values(req.Changes)))
	switch {
	case req.StartAt == api.FeedNow, req.StartAt == "" && d.Cursor == "":
		d.setCursor(tx, strconv.FormatUint(tx.Index, 10))
	case req.StartAt != "":
		d.setCursor(tx, req.StartAt)
	}
}

func (d *Destination) setCursor(tx *command.Tx, cursor string) {
	d.Cursor, d.cursorTime = cursor, tx.Time
}
