package notify

import (
	"math"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// The calls with which operators inspect the queues and retry failed messages. Administrators can list
// the destinations too.
var (
	Destinations = command.DefineQuery(&Commands, "notify.destinations", mayListDestinations, listDestinations)
	Messages     = command.DefineQuery(&Commands, "notify.messages", command.Public, listMessages)
	Retry        = command.Since(3, command.AuditedSince(4,
		command.Define(&Commands, "notify.retry", command.Public, retry), noteRetry))
)

func mayListDestinations(kv.Reader, *pb.DestinationsRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func listDestinations(v *command.ReadView, _ *pb.DestinationsRequest) (*pb.DestinationsResponse, error) {
	res := &pb.DestinationsResponse{}
	for d := range destinations.All(v) {
		if !v.Caller.Operator && d.Name != Mail {
			d.hideURL()
		}
		res.Destinations = append(res.Destinations, &pb.NotificationDestination{
			Name: d.Name, Address: d.Address, From: d.From, Events: d.Events, Error: d.Error, RetryUnixNanos: d.retryAt,
			Pending: d.Pending, Failed: d.Failed, Delivered: d.Delivered, Dropped: d.Dropped, Changes: d.Changes, Cursor: d.Cursor,
		})
	}
	return res, nil
}

// hideURL reduces a webhook's URL to its host, because the rest can contain a token. It also hides the last error,
// which may quote the URL.
func (d *Destination) hideURL() {
	d.Address = hostOf(d.Address)
	if d.Error != "" {
		d.Error = "the last delivery failed: an operator can see why with acquired notify status"
	}
}

func listMessages(v *command.ReadView, req *pb.NotificationsRequest) (*pb.NotificationsResponse, error) {
	d, err := findAsOperator(v, &v.Caller, req.Name)
	if err != nil {
		return nil, err
	}
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	from, err := parseCursor(req.Cursor)
	if err != nil {
		return nil, err
	}
	if from.queue = d.queue; req.Failed {
		from.queue = d.failedQueue()
	}
	res := &pb.NotificationsResponse{}
	for m := range between(v, from, math.MaxInt64) {
		if len(res.Messages) == limit {
			res.Cursor = strconv.FormatInt(m.position.due, 10) + "." + strconv.FormatUint(m.position.sequence, 10)
			break
		}
		if m.position.due == heldDue && isHolding(v) {
			m.lastError = "held since a restore, until acquired cluster resume"
		}
		res.Messages = append(res.Messages, &pb.Notification{
			Id: m.ID, UnixNanos: m.Time, Type: string(m.Type), To: string(m.Recipient.Current(v)), Subject: m.Subject,
			Attempts: m.attempts, Error: m.lastError,
		})
	}
	return res, nil
}

func parseCursor(cursor string) (position, error) {
	if cursor == "" {
		return position{}, nil
	}
	before, after, _ := strings.Cut(cursor, ".")
	due, dueErr := strconv.ParseUint(before, 10, 63)
	sequence, sequenceErr := strconv.ParseUint(after, 10, 63)
	if dueErr != nil || sequenceErr != nil {
		return position{}, command.BadCursor(cursor)
	}
	return position{due: int64(due), sequence: sequence}, nil
}

// retry moves a destination's failed messages back to its pending queue, as far as they fit.
func retry(tx *command.Tx, req *pb.RetryNotificationsRequest) (*pb.RetryNotificationsResponse, error) {
	d, err := findAsOperator(tx, &tx.Caller, req.Name)
	if err != nil {
		return nil, err
	}
	res := &pb.RetryNotificationsResponse{Index: tx.Index}
	for _, m := range head(tx, d.failedQueue(), maxFailed) {
		if d.Pending >= maxPending {
			break
		}
		messages.Delete(tx.Tx, m.position)
		d.Failed--
		m.attempts = 0
		d.schedule(tx, m, tx.Time)
		res.Queued++
	}
	d.resume(tx)
	destinations.Put(tx.Tx, d)
	return res, nil
}
