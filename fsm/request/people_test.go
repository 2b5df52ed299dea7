package request_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// as returns a client of the principal, for which the others vouched.
func (w *world) as(p path.Path, vouchers ...path.Path) *fsmtest.Client {
	caller := command.Caller{Principal: p, Method: command.ByCertificate, Issued: 1 << 62}
	w.View(func(v *command.ReadView) {
		for _, voucher := range vouchers {
			s, _ := identity.SubjectOf(v, voucher)
			caller.Actors = append(caller.Actors, command.Actor{Principal: voucher, NodeID: s.NodeID, Epoch: identity.CredentialEpoch(v, voucher, s.NodeID)})
		}
	})
	return w.As(caller)
}

const ada, bo, boss, stranger = "/user/ada", "/user/bo", "/user/boss", "/user/stranger"

// newGuardedWorld has a funded grant that takes two of ada, bo and boss.
func newGuardedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.Principal(ada, "/role/boss")
	w.Principal(bo, "/role/boss")
	w.fund("100.00")
	w.Annotate("/account/grant", twoPeople())
	return w
}

func TestOnePersonIsNotTwo(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		asker, approver []path.Path
		want            fault.Kind
	}{
		"asks, then vouches":        {[]path.Path{"/user/before"}, []path.Path{bo, ada}, fault.Conflict},
		"vouches, then approves":    {[]path.Path{bo, "/user/before"}, []path.Path{ada}, fault.Conflict},
		"vouches for both":          {[]path.Path{bo, "/user/before"}, []path.Path{boss, ada}, fault.Conflict},
		"vouches through another":   {[]path.Path{"/user/before"}, []path.Path{bo, stranger, ada}, fault.Conflict},
		"approves under a new name": {[]path.Path{"/user/before"}, []path.Path{ada}, fault.Conflict},
		"two people":                {[]path.Path{"/user/before"}, []path.Path{bo, stranger}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newGuardedWorld(t)
			w.Change(rename(ada, "before"))
			id := w.ask(w.as(test.asker[0], test.asker[1:]...), transfers(transfer("a", "5.00")))
			w.Change(rename("/user/before", "ada"))
			w.want("approve", approve(w.as(test.approver[0], test.approver[1:]...), id), test.want, "")
		})
	}
}

func TestRequestEndsWithItsAskers(t *testing.T) {
	t.Parallel()
	revoke := func(w *world, p string) { fsmtest.Must(w.Operator, identity.Revoke, &pb.RevokeRequest{Principal: p}) }
	for name, end := range map[string]func(*world){
		"asker revoked":   func(w *world) { revoke(w, ada) },
		"voucher revoked": func(w *world) { revoke(w, stranger) },
		"asker replaced":  func(w *world) { w.Remove(ada); w.Principal(ada, "/role/boss") },
		"revoked under another name": func(w *world) {
			w.Change(rename(ada, "away"))
			revoke(w, "/user/away")
			w.Change(rename("/user/away", "ada"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newGuardedWorld(t)
			id := w.ask(w.as(ada, stranger), transfers(transfer("a", "5.00")))
			end(w)
			w.want("approve", approve(w.boss, id), fault.Conflict, "is revoked")
			if got := w.list(w.boss, false); len(got) > 0 {
				t.Errorf("the approver still has %v on the list", got)
			}
			w.want("approve a later request", approve(w.boss, w.ask(w.as(ada), transfers(transfer("b", "5.00")))), "", "")
		})
	}
}

func TestDisabledAskerDoesNotCount(t *testing.T) {
	t.Parallel()
	w := newGuardedWorld(t)
	id := w.ask(w.as(ada), transfers(transfer("a", "5.00")))
	fsmtest.Must(w.Operator, identity.Disable, &pb.DisableRequest{Principal: ada})
	w.want("approve", approve(w.boss, id), fault.Conflict, "is suspended")
	if got := w.list(w.boss, false); len(got) != 1 || got[0].State != "suspended" {
		t.Errorf("the approver sees %v, want a suspended request", got)
	}
	fsmtest.Must(w.Operator, identity.Enable, &pb.EnableRequest{Principal: ada})
	w.want("approve once enabled", approve(w.boss, id), "", "")
}

func (w *world) list(by *fsmtest.Client, mine bool) []*pb.AskedCommand {
	w.t.Helper()
	res, err := fsmtest.Ask(by, request.Requests, &pb.RequestsRequest{Mine: mine, Limit: 1000})
	if err != nil {
		w.t.Fatal(err)
	}
	return res.Requests
}

func TestRequestsFollowRenames(t *testing.T) {
	t.Parallel()
	w := newGuardedWorld(t)
	denied, open := w.ask(w.as(ada), transfers(transfer("a", "5.00"))), w.ask(w.as(ada), transfers(transfer("b", "5.00")))
	w.want("deny", deny(w.as(bo), denied), "", "")
	for _, p := range []path.Path{ada, bo} {
		w.Change(rename(string(p), p.Base()+"2"))
		namesake := w.Principal(p)
		_, err := fsmtest.Ask(namesake, request.Describe, &pb.DescribeRequestRequest{Id: denied})
		w.want("describe by a namesake", err, fault.NotFound, "no request")
	}
	if got := w.list(w.as(ada), true); len(got) != 0 {
		t.Errorf("the namesake has %v", got)
	}
	if got := w.list(w.as(ada+"2"), true); len(got) != 2 || got[0].Asker != ada+"2" || got[0].Decider != bo+"2" {
		t.Errorf("the renamed asker has %v, want both requests with the new names", got)
	}
	fsmtest.Must(w.as(ada+"2"), request.Withdraw, &pb.WithdrawRequestRequest{Id: open})
}

func TestGuardedNodeTakesTwoToRemoveOrRename(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]*pb.Change{
		"remove":            removeTree("/data/lab/results"),
		"rename":            rename("/data/lab/results", "old"),
		"remove the parent": removeTree("/data/lab"),
		"rename the parent": rename("/data/lab", "old"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newGuardedWorld(t)
			w.Clause("/data", command.Write, "/role/boss")
			w.Leaf("/data/lab/results/run")
			w.Annotate("/data/lab/results", twoPeople())
			_, err := fsmtest.Do(w.boss, acl.Change, changes(change))
			w.want("alone", err, fault.Denied, "/data/lab/results requires two people")
			w.want("with an asker who may not", approve(w.boss, w.ask(w.clerk, changes(change))), fault.Conflict, "/user/clerk does not have it")
			w.want("with two", approve(w.boss, w.ask(w.as(ada), changes(change))), "", "")
		})
	}
}

// TestStrangersNeverSeeARequest: not even when its command is refused before any permission check.
func TestStrangersNeverSeeARequest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fund("20.00")
	fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/secret", Asset: "USD"})
	w.Clause("/account/secret", command.View, "/role/insider")
	op := &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Transfer{Transfer: transfer("used", "1.00")}}}}
	hidden := transfer("second", "1.00")
	hidden.Credit = "/account/secret"
	usedID, partlyHidden := w.ask(w.clerk, op), w.ask(w.clerk, transfers(transfer("first", "99.00"), hidden))
	fsmtest.Must(w.boss, ledger.Op, op)
	for id, who := range map[string]*fsmtest.Client{usedID: w.stranger, partlyHidden: w.boss} {
		_, err := fsmtest.Ask(who, request.Describe, &pb.DescribeRequestRequest{Id: id})
		w.want("describe "+id, err, fault.NotFound, "no request")
		w.want("approve "+id, approve(who, id), fault.NotFound, "no request")
		w.want("deny "+id, deny(who, id), fault.NotFound, "no request")
		if got := w.state(id); got != "open" {
			t.Errorf("request %s is %q, want it untouched", id, got)
		}
	}
	w.want("deny by a payer", deny(w.boss, usedID), "", "")
	_, err := fsmtest.Do(w.clerk, request.Make, w.wish(&pb.AnswerLoginRequest{Code: "X"}))
	w.want("ask for a login", err, fault.Invalid, "approver's own login")
}

func TestRequestsAreAudited(t *testing.T) {
	t.Parallel()
	w := newGuardedWorld(t)
	w.want("approve", approve(w.boss, w.ask(w.as(ada, bo), transfers(transfer("a", "5.00")))), "", "")
	denied, withdrawn := w.pay("b"), w.pay("c")
	w.want("deny by a stranger", deny(w.stranger, denied), fault.NotFound, "")
	w.want("deny", deny(w.boss, denied), "", "")
	fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: withdrawn})
	res, err := fsmtest.Ask(w.Operator, ledger.Audit, &pb.AuditRequest{All: true})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range res.Lines {
		if what, _, _ := strings.Cut(l.What, ":"); strings.HasPrefix(l.Command, "request.") {
			got = append(got, strings.TrimSpace(l.Principal+" "+what+" "+l.Refusal))
		}
		if l.Command == "request.make" && !strings.Contains(l.Details, "amount=5.00") {
			t.Errorf("the details %q lack the amount", l.Details)
		}
	}
	want := []string{
		"/user/ada make request 1 of /user/ada via /user/bo", "/user/boss asked for by /user/ada via /user/bo",
		"/user/clerk make request 2 of /user/clerk", "/user/clerk make request 3 of /user/clerk",
		"/user/stranger deny request 2 not_found", "/user/boss deny request 2 of /user/clerk", "/user/clerk withdraw request 3 of /user/clerk",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the audit lines %q, want %q", got, want)
	}
}

func TestOldestEndedRequestIsDisplaced(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills the list of requests")
	}
	t.Parallel()
	w := newWorld(t)
	w.pay("stays")
	for i := range request.MaxKept {
		fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: w.pay(fmt.Sprint(i))})
	}
	if got := w.list(w.clerk, true); len(got) != request.MaxKept || got[0].Id != "1" || got[1].Id != "3" {
		t.Errorf("got %d requests, first %s and %s; want %d without request 2", len(got), got[0].Id, got[1].Id, request.MaxKept)
	}
}

// These commands require Admin on the parent, where the project's rule does not hold.
func TestGuardedProjectTakesTwoToChangeItsQuota(t *testing.T) {
	t.Parallel()
	w := newGuardedWorld(t)
	const lab = "/project/lab"
	w.Clause("/project", command.Admin, "/role/boss")
	admin := w.Principal("/user/admin", "/role/boss", "/role/cloudadmin")
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: ada})
	fsmtest.Must(w.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/cores"})
	w.Annotate(lab, twoPeople())
	limit := &pb.SetLimitRequest{Project: lab, Resource: "/resource/cores", Total: "5"}
	_, err := fsmtest.Do(admin, claim.SetLimit, limit)
	w.want("set the quota alone", err, fault.Denied, lab+" requires two people")
	_, err = fsmtest.Do(admin, job.SetShare, &pb.SetShareRequest{Project: lab, Weight: 5})
	w.want("set the share alone", err, fault.Denied, lab+" requires two people")
	w.want("with two", approve(admin, w.ask(w.as(ada), limit)), "", "")
}
