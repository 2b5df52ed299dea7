package userlimit_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/system"
	manage "acquired/fsm/userlimit"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const dailyBytes = "daily-bytes"

// changeName returns a command that changes a user's own display name, which requires no permission.
func (s *site) changeName(user path.Path) *statev1.Command {
	return fsmtest.Command(s.as(user), notify.SetContact, &pb.SetContactRequest{Principal: string(user), DisplayName: new(s.newName("Name"))})
}

func (s *site) dailyRows(principal path.Path) (rows []*pb.UserLimitStatus) {
	res, _ := fsmtest.Ask(s.Operator, manage.List, &pb.ListUserLimitsRequest{Principal: string(principal)})
	return slices.DeleteFunc(slices.Clone(res.GetLimits()), func(l *pb.UserLimitStatus) bool { return l.Name != dailyBytes })
}

func (s *site) storedToday(user path.Path) uint64 { return s.dailyRows(user)[0].Used }

func isOverDailyBytes(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind == fault.Exhausted && f.Details["user_limit"] == dailyBytes
}

func TestDailyBytes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	first := s.changeName(ada)
	results := s.Apply(first, s.changeName(bob), s.changeName(ada))
	stored := uint64(results[0].Stored + results[2].Stored)
	if got := s.storedToday(ada); got != stored || got == 0 {
		t.Fatalf("got %d bytes, want the %d of her commands", got, stored)
	}

	s.set(dailyBytes, ada, stored+1)
	results = s.Apply(s.changeName(ada), s.changeName(ada), s.changeName(bob), first)
	for i, want := range []bool{false, true, false, false} {
		if err := results[i].Err; isOverDailyBytes(err) != want || (err != nil) != want {
			t.Errorf("command %d: got %v, want refused: %t", i, err, want)
		}
	}

	const eve = "/user/eve"
	s.rename(ada, eve)
	before := s.Hash()
	if err := s.Apply(s.changeName(eve))[0].Err; !isOverDailyBytes(err) || s.Hash() != before {
		t.Errorf("after a rename: got %v and the hash %s, want a refusal and %s", err, s.Hash(), before)
	}
	s.Principal(ada)
	if got := s.storedToday(ada); got != 0 {
		t.Errorf("a namesake has stored %d bytes, want 0", got)
	}

	s.Wait(calendar.Day)
	if result := s.Apply(s.changeName(eve))[0]; result.Err != nil || s.storedToday(eve) != uint64(result.Stored) {
		t.Errorf("on the next day: got %+v and %d bytes, want only this command counted", result, s.storedToday(eve))
	}
	s.View(func(v *command.ReadView) {
		if kept := slices.Collect(userlimit.Activities(v, 0)); len(kept) != 1 {
			t.Errorf("got the records %v, want only today's", kept)
		}
	})
}

func TestStoredRefusalsCountButTheLimitStoresNone(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	s.Clause("/account", command.Spend)
	fsmtest.Must(s.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR"})
	for _, account := range []string{"/account/a", "/account/b"} {
		fsmtest.Must(s.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: "EUR"})
	}
	transfer := func(id, amount string) error {
		_, err := fsmtest.Do(s.as(ada), ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: "/account/a", Credit: "/account/b", Amount: amount}}})
		return err
	}
	before := s.Hash()
	if err := transfer("one", "1"); !errors.Is(err, fault.Insufficient) || s.storedToday(ada) == 0 || s.Hash() != before {
		t.Errorf("got %v, %d bytes and the hash %s, want a counted refusal and %s", err, s.storedToday(ada), s.Hash(), before)
	}
	s.set(dailyBytes, ada, 1)
	if err := transfer("two", "0"); !isOverDailyBytes(err) {
		t.Errorf("got %v, want the limit", err)
	}
	s.set(dailyBytes, ada, 1<<20)
	if err := transfer("two", "0"); err != nil {
		t.Errorf("the same id under a higher limit: %v", err)
	}
}

func TestDailyBytesNeverRefuseRevocationsOrUsage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	s.set(dailyBytes, "", 0)
	pack := func(m proto.Message) *anypb.Any {
		packed, err := anypb.New(m)
		if err != nil {
			t.Fatal(err)
		}
		return packed
	}
	annotate := func(a *pb.Annotation) *pb.Change {
		return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/data/sky", Annotation: a}}}
	}
	var (
		clause = annotate(&pb.Annotation{Tag: "c", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Read"}}})
		text   = annotate(&pb.Annotation{Tag: "t", Content: &pb.Annotation_Text{Text: "t"}})
		revoke = &pb.RevokeRequest{Principal: string(bob)}
		rename = &pb.SetContactRequest{Principal: string(ada), DisplayName: new("Ada")}
		as     = s.as(ada)
	)
	for i, test := range []struct {
		command *statev1.Command
		refused bool
	}{
		{fsmtest.Command(as, identity.Revoke, revoke), false},
		{fsmtest.Command(as, billing.Submit, &pb.SubmitUsageRequest{}), false},
		{fsmtest.Command(as, billing.Import, &pb.ImportUsageRequest{}), false},
		{fsmtest.Command(as, billing.Finish, &pb.FinishRequest{}), false},
		{fsmtest.Command(as, project.Change, &pb.ChangeProjectRequest{Path: "/project/lab", Archived: new(true)}), false},
		{fsmtest.Command(as, project.Change, &pb.ChangeProjectRequest{Path: "/project/lab", Title: new("Lab")}), true},
		{fsmtest.Command(as, identity.PutClient, &pb.PutClientRequest{NewSecret: true}), false},
		{fsmtest.Command(as, identity.PutClient, &pb.PutClientRequest{}), true},
		{fsmtest.Command(as, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{clause}}), false},
		{fsmtest.Command(as, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{clause, text}}), true},
		{fsmtest.Command(as, request.Make, &pb.MakeRequestRequest{Command: pack(revoke)}), false},
		{fsmtest.Command(as, request.Make, &pb.MakeRequestRequest{Command: pack(rename)}), true},
		{fsmtest.Command(as, fsm.Transact, &pb.TransactRequest{Steps: []*anypb.Any{pack(revoke), pack(&pb.SubmitUsageRequest{})}}), false},
		{fsmtest.Command(as, fsm.Transact, &pb.TransactRequest{Steps: []*anypb.Any{pack(revoke), pack(rename)}}), true},
		{fsmtest.Command(s.Operator, notify.SetContact, rename), false},
	} {
		if err := s.Apply(test.command)[0].Err; isOverDailyBytes(err) != test.refused {
			t.Errorf("%d, %s: got %v, want refused by the limit: %t", i, test.command.Name, err, test.refused)
		}
	}
}

// Revoking one's own session requires no permission, and writes an audit line each time.
func TestALoopOfExemptCommandsIsPaced(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Upgrade()
	const member = "/user/manager"
	s.set(dailyBytes, member, 0)
	revoke := &pb.RevokeRequest{Principal: member, Session: strings.Repeat("a", identity.SessionDigits)}
	step, err := anypb.New(revoke)
	if err != nil {
		t.Fatal(err)
	}
	loop := &pb.TransactRequest{Steps: slices.Repeat([]*anypb.Any{step}, 100)}
	s.EntryNanos = 1
	var last *statev1.Command
	for err == nil && s.storedToday(member) < 16<<20 {
		last = fsmtest.Command(s.as(member), fsm.Transact, loop)
		err = s.Apply(last)[0].Err
	}
	stored := s.storedToday(member)
	if !errors.Is(err, fault.Unavailable) || stored < 14<<20 {
		t.Fatalf("got %v after %d bytes, want a temporary refusal after 14 MiB", err, stored)
	}
	if result := s.Apply(last)[0]; !errors.Is(result.Err, fault.Unavailable) || result.Stored != 0 {
		t.Errorf("an immediate retry: got %+v, want a refusal that stores nothing", result)
	}
	s.Wait(60 * calendar.Second)
	if err := s.Apply(last)[0].Err; err != nil {
		t.Errorf("a later retry: %v", err)
	}

	for err = nil; err == nil && s.storedToday(member) < 16<<20; {
		_, err = fsmtest.Do(s.as(member), fsm.Transact, loop)
	}
	for _, resource := range []string{"/resource/cores", "no resource"} {
		_, err := fsmtest.Do(s.as(member), billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{{Resource: resource}}})
		if want := resource == "no resource"; errors.Is(err, fault.Unavailable) != want {
			t.Errorf("usage of %q: got %v, want it paced: %t", resource, err, want)
		}
	}
	if _, err := fsmtest.Do(s.as(member), identity.Revoke, &pb.RevokeRequest{Principal: member, LoginsOnly: true}); !errors.Is(err, fault.Unavailable) {
		t.Errorf("ending one's own logins, which a key can repeat: got %v, want it paced", err)
	}
	if _, err := fsmtest.Do(s.as(member), identity.Revoke, &pb.RevokeRequest{Principal: member}); err != nil {
		t.Errorf("revoking all of one's own credentials: %v", err)
	}
}

func TestDailyBytesAreListedForPeopleAndWorkloads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const portal = "/workload/portal"
	s.Principal(portal, "/role/cloudadmin")
	s.Upgrade()
	s.set(dailyBytes, "", 1<<20)
	submitMany(s, ada, 100)
	submitMany(s, bob, 1)
	submitMany(s, portal, 200)
	want := func(want string) {
		t.Helper()
		var got []string
		for _, l := range s.dailyRows("") {
			got = append(got, fmt.Sprint(l.Principal, " ", l.Limit, " ", l.Source))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	want("/user/ada 1048576 everyone, /workload/portal 274877906944 default")
	s.set(dailyBytes, portal, 5)
	want("/user/ada 1048576 everyone, /workload/portal 5 principal")
}

func TestDailyBytesBeginWithTheirFormat(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: userlimit.DailyBytesFormat - 1})
	s.Apply(s.changeName(ada))
	_, err := fsmtest.Do(s.Operator, manage.Set, &pb.SetUserLimitRequest{Name: dailyBytes, Limit: new(uint64(1))})
	if !errors.Is(err, fault.Invalid) || strings.Count(err.Error(), dailyBytes) != 1 {
		t.Errorf("got %v, want an unknown limit", err)
	}
	s.Upgrade()
	if got := s.storedToday(ada); got != 0 {
		t.Errorf("got %d bytes from before the upgrade, want 0", got)
	}
}
