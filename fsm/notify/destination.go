package notify

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The commands that configure destinations. The server validates addresses and certificates first.
var (
	RecordMailServer = command.Since(3, command.Audited(
		command.Define(&Commands, "notify.record_mail_server", command.Public, recordMailServer), noteMailServer))
	PutWebhook = command.Since(3, command.Audited(
		command.Define(&Commands, "notify.put_webhook", command.Public, putWebhook), noteWebhook))
	RemoveDestination = command.Since(3, command.Audited(
		command.Essential(command.Define(&Commands, "notify.remove_destination", command.Public, removeDestination)), noteRemoval))
)

// Mail is the name of the destination that is the mail server.
const Mail = "mail"

// StartTLS is the default TLS mode of the mail server. An empty mode means the same.
const StartTLS = "starttls"

const maxWebhooks = 16

// A Destination is the mail server or a webhook, with the state of its queue.
type Destination struct {
	Name string
	Settings
	// Version increases whenever the settings are stored.
	Version uint64
	// SecretID names the secret of a webhook, which nodes derive from the cluster's seed.
	SecretID uint64
	// Pending and Failed count the stored messages. Delivered and Dropped are totals.
	Pending, Failed, Delivered, Dropped uint64
	// Error says why the destination could not be reached. The next delivery clears it.
	Error string
	// Cursor is where a webhook for changes continues in the feed. It was stored at the log time cursorTime.
	Cursor     string
	cursorTime int64

	// queue identifies the queue of pending messages. The queue of failed messages is queue+1.
	queue uint64
	// failures counts consecutive failures to reach the destination. Nothing is sent before the log time retryAt.
	failures uint32
	retryAt  int64
}

// Settings are what an operator configures. See PutMailServerRequest and PutWebhookRequest.
type Settings struct {
	// Address is HOST:PORT for the mail server, and the URL for a webhook.
	Address             string
	From, TLS, Username string
	SealedPassword, CA  []byte
	Events              []string
	// Changes are kinds of the feed.
	Changes []string
}

// optional returns the settings that a put could leave out. Those of a webhook have the same names as the mail server's.
func (s *Settings) optional() *pb.PutMailServerRequest {
	return &pb.PutMailServerRequest{Tls: s.TLS, Username: s.Username, Ca: s.CA, Events: s.Events}
}

func (d *Destination) fields(f kv.Fields) kv.Fields {
	f = f.Text(&d.Name, &d.Address, &d.From, &d.TLS, &d.Username, &d.Error).Bytes(&d.SealedPassword).Bytes(&d.CA).Texts(&d.Events, maxListed)
	f = f.Uint(&d.Version, &d.SecretID, &d.Pending, &d.Failed, &d.Delivered, &d.Dropped, &d.queue).Uint32(&d.failures).Int(&d.retryAt)
	if f.End(len(d.Changes) == 0 && d.Cursor == "" && d.cursorTime == 0) {
		return f
	}
	return f.Texts(&d.Changes, maxListed).Text(&d.Cursor).Int(&d.cursorTime)
}

var destinations = kv.NewTable(&Schema, "notify/destination", (*Destination).fields,
	func(d Destination) kv.StringKey { return kv.StringKey(d.Name) }, kv.Resident)

func (d *Destination) failedQueue() uint64 { return d.queue + 1 }

func (d *Destination) wants(t Type) bool {
	if d.FollowsFeed() || t == StatementMailed && d.Name != Mail {
		return false
	}
	return len(d.Events) == 0 || slices.ContainsFunc(d.Events, t.matches)
}

// AllDestinations returns the destinations in the order of their names.
func AllDestinations(r kv.Reader) []Destination { return slices.Collect(destinations.All(r)) }

// FindDestination returns the destination with the name.
func FindDestination(r kv.Reader, name string) (Destination, error) {
	if checkName(name) == nil {
		if d, ok := destinations.Get(r, kv.StringKey(name)); ok {
			return d, nil
		}
	}
	return Destination{}, fault.NotFound.New("notification destination %s not found", fault.Quote(name))
}

// CheckOperator refuses everyone but operators. An ordinary permission would not be enough, because a webhook
// receives the events of all projects, and the leader connects to whatever address is configured.
func CheckOperator(caller *command.Caller) error {
	if !caller.Operator {
		return fault.Denied.New("only operators may manage notification destinations")
	}
	return nil
}

// findAsOperator is like FindDestination, but first checks that the caller is an operator.
func findAsOperator(r kv.Reader, caller *command.Caller, name string) (Destination, error) {
	if err := CheckOperator(caller); err != nil {
		return Destination{}, err
	}
	return FindDestination(r, name)
}

func checkName(name string) error {
	if tree.CheckTag(name) != nil {
		return fault.Invalid.New("webhook name %s: use 1 to %d of a-z, 0-9 and -, and do not begin with -", fault.Quote(name), tree.MaxTag)
	}
	return nil
}

// parseEvents validates a destination's event filters, and returns them sorted and without duplicates. Older
// formats know only a prefix of types.
func parseEvents(tx *command.Tx, filters []string) ([]string, error) {
	types := types
	if tx.Format < FundsRefusedFormat {
		types = types[:slices.Index(types, FundsRefused)]
	}
	if tx.Format < ManagerEventsFormat {
		types = types[:slices.Index(types, AllocationEnded)]
	}
	if tx.Format < 4 {
		types = types[:slices.Index(types, ChangesHeld)]
	}
	for _, filter := range filters {
		if !slices.ContainsFunc(types, func(t Type) bool { return t.matches(filter) }) {
			return nil, fault.Invalid.New("unknown event type %s: use one of %v, or a prefix up to the dot", fault.Quote(filter), types)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(filters))), nil
}

// withSettings returns the destination with new settings. It keeps the messages of an existing one.
func withSettings(tx *command.Tx, name string, settings Settings, replace bool) (d Destination, err error) {
	if settings.Events, err = parseEvents(tx, settings.Events); err != nil {
		return d, err
	}
	d, exists := destinations.Get(tx, kv.StringKey(name))
	if command.MustRepeatSettings(tx.Format, replace) {
		stored := d.optional()
		if stored.Tls == StartTLS {
			stored.Tls = ""
		}
		if err := command.CheckNothingLeftOut("notification destination "+name, stored, settings.optional()); err != nil {
			return d, err
		}
	}
	d.Name, d.Settings, d.Version = name, settings, nextSequence(tx)
	if !exists {
		d.queue = 2 * d.Version // even, so that the next number is free for failedQueue
	}
	d.resume(tx)
	return d, nil
}

func recordMailServer(tx *command.Tx, req *statev1.RecordMailServerRequest) (*pb.PutMailServerResponse, error) {
	if err := CheckOperator(&tx.Caller); err != nil {
		return nil, err
	}
	d, err := withSettings(tx, Mail, Settings{
		Address: req.Address, From: req.From, TLS: req.Tls, Username: req.Username,
		SealedPassword: req.SealedPassword, CA: req.Ca, Events: req.Events,
	}, req.Replace)
	if err != nil {
		return nil, err
	}
	if tx.Format >= command.LeftOutFormat { // only after the check, which must see that the mode was left out
		d.TLS = cmp.Or(d.TLS, StartTLS)
	}
	destinations.Put(tx.Tx, d)
	return &pb.PutMailServerResponse{Index: tx.Index}, nil
}

func putWebhook(tx *command.Tx, req *pb.PutWebhookRequest) (*pb.PutWebhookResponse, error) {
	if err := cmp.Or(CheckOperator(&tx.Caller), checkName(req.Name)); err != nil {
		return nil, err
	}
	if req.Name == Mail {
		return nil, fault.Invalid.New("a webhook cannot be named %q, which is the name of the mail server", Mail)
	}
	all := AllDestinations(tx)
	var stored Destination
	if i := slices.IndexFunc(all, func(d Destination) bool { return d.Name == req.Name }); i >= 0 {
		stored = all[i]
	}
	if err := checkFeedSettings(&stored, req); err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(all, func(d Destination) bool { return d.Name == Mail || d.Name == req.Name })
	if len(others) >= maxWebhooks {
		return nil, fault.Exhausted.New("the cluster has reached the limit of %d webhooks", maxWebhooks)
	}
	d, err := withSettings(tx, req.Name, Settings{Address: req.Url, CA: req.Ca, Events: req.Events}, req.Replace)
	if err != nil {
		return nil, err
	}
	if len(req.Changes) > 0 {
		d.followFeed(tx, req)
	}
	if d.SecretID == 0 || req.NewSecret {
		d.SecretID = max(uint64(tx.Time), d.SecretID+1) // unlike a counter, the time never repeats after a restore
	}
	destinations.Put(tx.Tx, d)
	return &pb.PutWebhookResponse{Index: tx.Index}, nil
}

func removeDestination(tx *command.Tx, req *pb.RemoveDestinationRequest) (*pb.RemoveDestinationResponse, error) {
	d, err := findAsOperator(tx, &tx.Caller, req.Name)
	if err != nil {
		return nil, err
	}
	d.remove(tx)
	return &pb.RemoveDestinationResponse{Discarded: d.Pending, Index: tx.Index}, nil
}

// remove deletes the destination with its messages.
func (d *Destination) remove(tx *command.Tx) {
	var positions []position
	for m := range messages.Between(tx, position{queue: d.queue}, position{queue: d.failedQueue() + 1}) {
		positions = append(positions, m.position)
	}
	for _, p := range positions {
		messages.Delete(tx.Tx, p)
	}
	destinations.Delete(tx.Tx, kv.StringKey(d.Name))
}

func noteMailServer(req *statev1.RecordMailServerRequest) *command.Note {
	return &command.Note{What: "put mail server", Details: req.Address}
}

// noteWebhook names only the host, because the path of a URL often holds a token.
func noteWebhook(req *pb.PutWebhookRequest) *command.Note {
	_, host, _ := strings.Cut(req.Url, "://")
	if end := strings.IndexAny(host, "/?#"); end >= 0 {
		host = host[:end]
	}
	return &command.Note{What: "put webhook " + fault.Quote(req.Name), Details: host}
}

func noteRemoval(req *pb.RemoveDestinationRequest) *command.Note {
	return &command.Note{What: "remove notification destination " + fault.Quote(req.Name)}
}

func noteRetry(req *pb.RetryNotificationsRequest) *command.Note {
	return &command.Note{What: "retry the failed notifications of " + fault.Quote(req.Name)}
}
