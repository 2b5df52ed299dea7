package notify_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/request"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// site has a mail server, an admin, and two users. Only ada and the admin have an e-mail address.
type site struct {
	*fsmtest.Machine
	t               *testing.T
	admin, ada, bob *fsmtest.Client
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{Machine: fsmtest.New(t), t: t}
	s.Upgrade()
	s.admin, s.ada, s.bob = s.Principal("/user/admin", "/role/admin"), s.Principal("/user/ada"), s.Principal("/user/bob")
	s.Clause("/", command.View)
	s.Clause("/", command.Admin, "/role/admin")
	for _, name := range []string{"admin", "ada"} {
		fsmtest.Must(s.admin, notify.SetContact, &pb.SetContactRequest{Principal: "/user/" + name, Email: new(name + "@example.org")})
	}
	s.putMail()
	return s
}

func (s *site) putMail(events ...string) {
	fsmtest.Must(s.Operator, notify.RecordMailServer, &statev1.RecordMailServerRequest{Address: "localhost:25", Events: events, Replace: true})
}

// emitter returns a function that emits events in one command. The test must not be parallel.
func emitter(t *testing.T) func(*site, ...notify.Event) {
	var commands command.Set
	var batches [][]notify.Event
	emit := command.Define(&commands, "test.emit", command.Public, func(tx *command.Tx, req *pb.Changed) (*pb.Changed, error) {
		for _, e := range batches[req.Unique] {
			notify.Emit(tx, e)
		}
		return req, nil
	})
	fsmtest.WithDomain(t, fsm.Domain{Schema: &kv.Schema{}, Commands: &commands})
	return func(s *site, events ...notify.Event) {
		batches = append(batches, events)
		fsmtest.Must(s.Operator, emit, &pb.Changed{Unique: uint64(len(batches) - 1)})
	}
}

var toAda = notify.Event{Type: notify.BudgetExhausted, To: []path.Path{"/user/ada"}, Subject: "low"}

// mail returns the mail destination, and its messages that are due after a delay.
func (s *site) mail(delay int64) (d notify.Destination, due []notify.Message) {
	s.View(func(v *command.ReadView) {
		d, _ = notify.FindDestination(v, notify.Mail)
		due = d.Due(v, v.Time+delay, math.MaxInt)
	})
	return d, due
}

// report records an outcome for all pending mail.
func (s *site) report(outcome statev1.Delivery_Outcome, destinationError string) *statev1.RecordDeliveriesRequest {
	d, due := s.mail(calendar.Day)
	req := &statev1.RecordDeliveriesRequest{Destination: d.Name, Version: d.Version, Error: destinationError}
	for _, m := range due {
		req.Deliveries = append(req.Deliveries, m.Result(outcome))
	}
	fsmtest.Must(s.Cluster, notify.RecordDeliveries, req)
	return req
}

func (s *site) wantCounts(pending, failed, delivered, dropped uint64) {
	s.t.Helper()
	d, _ := s.mail(0)
	if got, want := [...]uint64{d.Pending, d.Failed, d.Delivered, d.Dropped}, [...]uint64{pending, failed, delivered, dropped}; got != want {
		s.t.Fatalf("pending, failed, delivered, dropped = %v, want %v", got, want)
	}
}

func TestMailIsQueuedOnceForEachRecipientWithAnAddress(t *testing.T) {
	emit := emitter(t)
	s := newSite(t)
	s.putMail("budget")
	emit(s, notify.Event{Type: notify.BudgetLow, To: []path.Path{"/user/ada", "/user/bob", "/user/ada", "/user/admin"}},
		notify.Event{Type: notify.BillUnpaid, To: toAda.To})
	s.wantCounts(2, 0, 0, 0)
	report := s.report(statev1.Delivery_DELIVERED, "")
	fsmtest.Must(s.Cluster, notify.RecordDeliveries, report) // as two leaders in turn would
	s.wantCounts(0, 0, 2, 0)
}

func TestOnceSuppressesRepeatsForADay(t *testing.T) {
	emit := emitter(t)
	s := newSite(t)
	a, b := toAda, toAda
	a.Once, b.Once = "a", "b"
	emit(s, a, a, b)
	s.Wait(calendar.Day - calendar.Second)
	emit(s, a)
	s.wantCounts(2, 0, 0, 0)
	s.Wait(calendar.Second)
	emit(s, a, a, b, b)
	s.wantCounts(4, 0, 0, 0)
}

func TestBackoffAndRetry(t *testing.T) {
	emit := emitter(t)
	s := newSite(t)
	emit(s, toAda)
	_, before := s.mail(0)
	for _, seconds := range []int64{1, 2, 4} {
		s.report(statev1.Delivery_DEFERRED, "")
		_, early := s.mail(seconds*calendar.Second - 1)
		_, due := s.mail(seconds * calendar.Second)
		if len(early) != 0 || len(due) != 1 || due[0].ID != before[0].ID {
			t.Fatalf("due before %d s: %v, and then: %v; want none, and then %s", seconds, early, due, before[0].ID)
		}
	}
	for range 867 {
		s.wantCounts(1, 0, 0, 0)
		s.report(statev1.Delivery_DEFERRED, "")
	}
	s.wantCounts(0, 1, 0, 0)
	fsmtest.Must(s.Operator, notify.Retry, &pb.RetryNotificationsRequest{Name: notify.Mail})
	s.wantCounts(1, 0, 0, 0)
}

func TestNewSettingsEndTheBackoffAndKeepTheMessages(t *testing.T) {
	emit := emitter(t)
	s := newSite(t)
	emit(s, toAda)
	stale := s.report(statev1.Delivery_DEFERRED, "connection refused")
	emit(s, toAda)
	if d, due := s.mail(0); d.Error != "connection refused" || len(due) != 0 {
		t.Fatalf("error %q and %d due, want the error and none", d.Error, len(due))
	}
	s.putMail()
	fsmtest.Must(s.Cluster, notify.RecordDeliveries, stale)
	if d, due := s.mail(0); d.Error != "" || len(due) != 2 {
		t.Fatalf("error %q and %d due, want no error and 2", d.Error, len(due))
	}
	fsmtest.Must(s.Operator, notify.RemoveDestination, &pb.RemoveDestinationRequest{Name: notify.Mail})
	s.putMail()
	if res, _ := fsmtest.Ask(s.Operator, notify.Messages, &pb.NotificationsRequest{Name: notify.Mail}); len(res.Messages) != 0 {
		t.Errorf("a removed destination left %v", res.Messages)
	}
}

func TestTheBacklogIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it queues 100,000 messages")
	}
	emit := emitter(t)
	s := newSite(t)
	emit(s, slices.Repeat([]notify.Event{toAda}, 100_000+1000+3)...)
	fsmtest.Must(s.Operator, notify.Retry, &pb.RetryNotificationsRequest{Name: notify.Mail})
	s.wantCounts(100_000, 1000, 0, 3)
	page := &pb.NotificationsRequest{Name: notify.Mail, Failed: true, Limit: 999}
	res, _ := fsmtest.Ask(s.Operator, notify.Messages, page)
	page = &pb.NotificationsRequest{Name: notify.Mail, Failed: true, Cursor: res.Cursor}
	if res, _ = fsmtest.Ask(s.Operator, notify.Messages, page); len(res.Messages) != 1 || res.Messages[0].Error != "the backlog was full" {
		t.Errorf("the last page of failed messages is %v", res)
	}
}

func TestMailShowsWhatItsRecipientMaySeeWhenItIsSent(t *testing.T) {
	emit := emitter(t)
	for name, c := range map[string]struct {
		change func(*site)
		want   string
	}{
		"unchanged":          {func(*site) {}, "/user/ada: /data/x low, /data/y, /data/y"},
		"a path is hidden":   {func(s *site) { s.Clause("/data/y", command.View, "/role/admin") }, "/user/ada: /data/x low, /data/~hidden, /data/y"},
		"About is hidden":    {func(s *site) { s.Clause("/data/x", command.View, "/role/admin") }, ""},
		"About is replaced":  {func(s *site) { s.Remove("/data/x"); s.Leaf("/data/x") }, ""},
		"recipient replaced": {func(s *site) { s.Remove("/user/ada"); s.Leaf("/user/ada") }, ""},
		"recipient disabled": {func(s *site) { fsmtest.Must(s.admin, identity.Disable, &pb.DisableRequest{Principal: "/user/ada"}) }, ""},
	} {
		s := newSite(t)
		s.Leaf("/data/x")
		s.Leaf("/data/y")
		emit(s, notify.Event{Type: notify.BudgetLow, To: toAda.To, About: "/data/x", Subject: "/data/x low",
			Details: []notify.Detail{{Key: "payer", Value: "/data/y"}, {Key: "note", Value: "/data/y", Verbatim: true}}})
		c.change(s)
		_, due := s.mail(0)
		s.View(func(v *command.ReadView) {
			got := ""
			if e, to, ok := due[0].ForRecipient(v); ok {
				got = fmt.Sprintf("%s: %s, %s, %s", to, e.Subject, e.Details[0].Value, e.Details[1].Value)
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

func errorOf[Res any](_ Res, err error) error { return err }

func TestOnlyOperatorsManageDestinations(t *testing.T) {
	s := newSite(t)
	for i, err := range []error{
		errorOf(fsmtest.Do(s.admin, notify.RecordMailServer, &statev1.RecordMailServerRequest{})),
		errorOf(fsmtest.Do(s.admin, notify.PutWebhook, &pb.PutWebhookRequest{Name: "chat"})),
		errorOf(fsmtest.Do(s.admin, notify.RemoveDestination, &pb.RemoveDestinationRequest{Name: notify.Mail})),
		errorOf(fsmtest.Do(s.admin, notify.Retry, &pb.RetryNotificationsRequest{Name: notify.Mail})),
		errorOf(fsmtest.Ask(s.admin, notify.Messages, &pb.NotificationsRequest{Name: notify.Mail})),
	} {
		if !errors.Is(err, fault.Denied) {
			t.Errorf("call %d of an admin: got %v, want denied", i, err)
		}
	}
}

func TestBadWebhooksAreRefused(t *testing.T) {
	s := newSite(t)
	for _, req := range []*pb.PutWebhookRequest{{}, {Name: "mail"}, {Name: "a\x00"}, {Name: "chat", Events: []string{"req"}}} {
		if _, err := fsmtest.Do(s.Operator, notify.PutWebhook, req); !errors.Is(err, fault.Invalid) {
			t.Errorf("%v: got %v, want invalid", req, err)
		}
	}
	for i := range 17 {
		fsmtest.Must(s.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: fmt.Sprint("w", i%16)})
	}
	if _, err := fsmtest.Do(s.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: "more"}); !errors.Is(err, fault.Exhausted) {
		t.Errorf("the 17th webhook: got %v, want exhausted", err)
	}
}

func TestContact(t *testing.T) {
	s := newSite(t)
	set := func(c *fsmtest.Client, email, name *string) error {
		return errorOf(fsmtest.Do(c, notify.SetContact, &pb.SetContactRequest{Principal: "/user/ada", Email: email, DisplayName: name}))
	}
	for _, bad := range []string{"ada", "a@b@c", "Ada <a@b.org>", "a@b.org, c@d.org", "a@b.org\r\nBcc: c", "a..b@c", strings.Repeat("a", 255) + "@b"} {
		if err := set(s.admin, &bad, nil); !errors.Is(err, fault.Invalid) {
			t.Errorf("address %q: got %v, want invalid", bad, err)
		}
	}
	for i, c := range []struct {
		err  error
		want fault.Kind
	}{
		{set(s.ada, nil, new("Ada\nLovelace")), fault.Invalid},
		{set(s.ada, new("other@example.org"), nil), fault.Denied},
		{set(s.bob, nil, new("Bob")), fault.Denied},
		{errorOf(fsmtest.Ask(s.bob, notify.Contact, &pb.ContactRequest{Principal: "/user/ada"})), fault.Denied},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("case %d: got %v, want %s", i, c.err, c.want)
		}
	}
	for _, c := range []struct {
		by          *fsmtest.Client
		email, name *string
		want        string
	}{
		{s.ada, nil, new("Ada Løvelace"), "Ada Løvelace <ada@example.org>"},
		{s.admin, new("o'ada+hpc@example.org"), nil, "Ada Løvelace <o'ada+hpc@example.org>"},
		{s.admin, new(""), new(""), " <>"},
	} {
		err := set(c.by, c.email, c.name)
		res, _ := fsmtest.Ask(s.ada, notify.Contact, &pb.ContactRequest{})
		if got := res.DisplayName + " <" + res.Email + ">"; err != nil || got != c.want {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}

func (s *site) wantEvents(want ...string) {
	s.t.Helper()
	var got []string
	for _, e := range notifytest.Events(s.Machine) {
		got = append(got, fmt.Sprint(e.Subject, " ", e.To))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("events (-want +got):\n%s", diff)
	}
}

func TestRequestsEmitEvents(t *testing.T) {
	s := newSite(t)
	notifytest.Record(s.Machine)
	wish, _ := anypb.New(&pb.SetContactRequest{Principal: "/user/ada", Email: new("new@example.org")})
	for range 4 {
		fsmtest.Must(s.ada, request.Make, &pb.MakeRequestRequest{Command: wish})
	}
	s.View(func(v *command.ReadView) {
		got := slices.Collect(request.Approvers(v, "1", slices.Values([]path.Path{"/user/ada", "/user/admin", "/user/bob"})))
		if !slices.Equal(got, []path.Path{"/user/admin"}) {
			t.Errorf("approvers: got %v, want the admin", got)
		}
	})
	if _, err := fsmtest.Do(s.bob, request.Approve, &pb.ApproveRequestRequest{Id: "1"}); err == nil {
		t.Fatal("bob approved the request")
	}
	fsmtest.Must(s.admin, request.Approve, &pb.ApproveRequestRequest{Id: "1"})
	fsmtest.Must(s.admin, request.Deny, &pb.DenyRequestRequest{Id: "2"})
	fsmtest.Must(s.ada, request.Withdraw, &pb.WithdrawRequestRequest{Id: "3"})
	s.Wait(31 * calendar.Day)
	s.Apply()
	s.wantEvents("Request 1 is waiting for approval []", "Request 2 is waiting for approval []",
		"Request 3 is waiting for approval []", "Request 4 is waiting for approval []",
		"Request 1 was approved [/user/ada]", "Request 2 was denied [/user/ada]", "Request 4 has expired [/user/ada]")
}

func TestJobsEmitAnEventIfAsked(t *testing.T) {
	s := newSite(t)
	notifytest.Record(s.Machine)
	fsmtest.Must(s.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/free"})
	s.Clause("/queue", command.Submit)
	jobs := fsmtest.Must(s.ada, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: "/queue/free", Command: []string{"true"}},
		{Queue: "/queue/free", Command: []string{"true"}, Notify: true},
		{Queue: "/queue/free", Command: []string{"true"}, Notify: true, Array: "1-3"},
	}}).Jobs
	fsmtest.Must(s.ada, job.Cancel, &pb.CancelJobsRequest{Ids: []string{jobs[0].Id, jobs[1].Id, jobs[2].Id}})
	s.wantEvents("Job "+jobs[1].Id+" ended: cancelled [/user/ada]", "Job "+jobs[2].Id+" ended: cancelled [/user/ada]")
}
