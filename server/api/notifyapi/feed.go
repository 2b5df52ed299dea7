package notifyapi

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"acquired/fsm/core/command"
	"acquired/fsm/feed"
	"acquired/fsm/notify"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	protoapi "acquired/proto/api"
	"acquired/server/rpc"
)

// changesType is the type of a message with a page of the feed.
const changesType = "changes"

// resolveFeedRequest has the feed validate the kinds and the cursor of a webhook. It replaces "oldest", which would
// move on while the webhook is down.
func (a *api) resolveFeedRequest(ctx context.Context, req *pb.PutWebhookRequest) error {
	if len(req.Changes) == 0 {
		return nil
	}
	_, err := rpc.Read(ctx, a.server, feed.Changes, &pb.FeedChangesRequest{Kinds: req.Changes, Cursor: req.StartAt, Limit: 1})
	if err != nil || req.StartAt != protoapi.FeedOldest {
		return err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	req.StartAt = feed.OldestCursor(v, req.Changes)
	return nil
}

// readPage reads as an operator, because only operators can create a webhook.
func readPage(v *command.ReadView, d *notify.Destination, limit uint32) (*pb.FeedChangesResponse, error) {
	asOperator := *v
	asOperator.Caller = command.Caller{Operator: true}
	return feed.Page(&asOperator, &pb.FeedChangesRequest{Kinds: d.Changes, Cursor: d.Cursor, Limit: limit})
}

// isPageDue reports whether a round has anything to send or to record.
func isPageDue(v *command.ReadView, d *notify.Destination, now int64) bool {
	if d.IsPaused(now) {
		return false
	}
	page, err := readPage(v, d, 1)
	return err != nil || len(page.Changes) > 0 || !page.Done || d.NeedsNewCursor(now)
}

// sendPage posts the page after a webhook's cursor, and records the next cursor once the webhook has accepted it. A
// cursor that the feed refuses is recorded as the destination's error, so changes are never skipped.
func (a *api) sendPage(ctx context.Context, name string) (more bool, err error) {
	report := &statev1.RecordDeliveriesRequest{Destination: name}
	sender, page, err := a.preparePage(report)
	if sender != nil {
		defer sender.close()
		err = sender.sendPage(ctx, page)
	}
	if ctx.Err() != nil || page == nil && err == nil {
		return false, nil
	}
	if err == nil {
		report.Cursor, report.Changes = page.Cursor, uint32(len(page.Changes))
	}
	if err := a.recordRound(report, err); err != nil {
		return false, err
	}
	return !page.Done, nil
}

// preparePage returns no page if the webhook was removed, and no sender if the page is empty.
func (a *api) preparePage(report *statev1.RecordDeliveriesRequest) (*webhookSender, *pb.FeedChangesResponse, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	d, err := notify.FindDestination(v, report.Destination)
	if err != nil || !d.FollowsFeed() {
		return nil, nil, nil
	}
	report.Version = d.Version
	page, err := readPage(v, &d, 0)
	if err != nil || len(page.Changes) == 0 {
		return nil, page, err
	}
	sender, err := a.webhookSenderFor(v, &d)
	return sender, page, err
}

type pagePayload struct {
	Type      string          `json:"type"`
	Timestamp time.Time       `json:"timestamp"`
	Data      json.RawMessage `json:"data"`
}

// sendPage posts a page as the REST API would return it. A repeated page can have newer values, and must then not be
// taken for a duplicate, so its id is a hash of the body.
func (s *webhookSender) sendPage(ctx context.Context, page *pb.FeedChangesResponse) error {
	data, err := protojson.MarshalOptions{EmitDefaultValues: true, UseProtoNames: true}.Marshal(page)
	if err != nil {
		return err
	}
	last := page.Changes[len(page.Changes)-1]
	body, err := json.Marshal(pagePayload{Type: changesType, Timestamp: time.Unix(0, last.UnixNanos).UTC(), Data: data})
	if err != nil {
		return err
	}
	sum := sha256.Sum256(body)
	return s.post(ctx, "msg_"+hex.EncodeToString(sum[:16]), body)
}
