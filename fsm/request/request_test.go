package request_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/request"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// world has a clerk who may ask, a boss who may spend, and a stranger.
type world struct {
	*fsmtest.Machine
	t                     *testing.T
	clerk, boss, stranger *fsmtest.Client
}

func newWorld(t *testing.T) *world {
	t.Helper()
	return newWorldAt(t, system.Format)
}

func newWorldAt(t *testing.T, format uint32) *world {
	t.Helper()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	w := &world{Machine: m, t: t, clerk: m.Principal("/user/clerk"), boss: m.Principal("/user/boss", "/role/boss"), stranger: m.Principal("/user/stranger")}
	m.Clause("/", command.View)
	m.Clause("/account", command.Spend, "/role/boss")
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []string{"/account/grant", "/account/shop"} {
		fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD"})
	}
	return w
}

// pay asks for a payment from the grant, and gives the id of the request.
func (w *world) pay(id string) string {
	w.t.Helper()
	return fsmtest.Must(w.clerk, request.Make, w.payment(id)).Id
}

func (w *world) payment(id string) *pb.MakeRequestRequest {
	w.t.Helper()
	return w.wish(&pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: "/account/grant", Credit: "/account/shop", Amount: "5.00"}}})
}

func (w *world) wish(m proto.Message) *pb.MakeRequestRequest {
	w.t.Helper()
	message, err := anypb.New(m)
	if err != nil {
		w.t.Fatal(err)
	}
	return &pb.MakeRequestRequest{Command: message, Reason: "beam time in May"}
}

// fund puts money on the grant.
func (w *world) fund(amount string) {
	w.t.Helper()
	fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: "unlimited"})
	fsmtest.Must(w.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "fund", Debit: "/account/bank", Credit: "/account/grant", Amount: amount}}})
}

func (w *world) want(what string, err error, kind fault.Kind, says string) {
	w.t.Helper()
	if kind == "" && err == nil {
		return
	}
	if fault.KindOf(err) != kind || err != nil && !strings.Contains(err.Error(), says) {
		w.t.Errorf("%s: got %v, want %q with %q", what, err, kind, says)
	}
}

// state gives the state of a request and why, as the clerk sees them.
func (w *world) state(id string) string {
	w.t.Helper()
	res, err := fsmtest.Ask(w.clerk, request.Describe, &pb.DescribeRequestRequest{Id: id})
	if err != nil {
		w.t.Fatal(err)
	}
	return strings.TrimSpace(res.State + " " + res.Decider + " " + res.Answer)
}

// TestApprove: a command that is refused leaves its request open and says why; later the same
// command is done, with the rights of the approver.
func TestApprove(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	id := w.pay("may")
	approval := &pb.ApproveRequestRequest{Id: id}
	_, err := fsmtest.Do(w.boss, request.Approve, approval)
	w.want("approve without funds", err, fault.Insufficient, "/account/grant")
	if got := w.state(id); !strings.HasPrefix(got, "open /user/boss ") || !strings.Contains(got, "/account/grant") {
		t.Errorf("after a refusal: got %q, want it open with the reason", got)
	}
	w.fund("7.00")
	for name, c := range map[string]*fsmtest.Client{"the asker": w.clerk, "a stranger": w.stranger} {
		kind := fault.NotFound
		if c == w.clerk {
			kind = fault.Conflict
		}
		_, err := fsmtest.Do(c, request.Approve, approval)
		w.want("approve by "+name, err, kind, "request "+id)
	}
	answer, err := fsmtest.Must(w.boss, request.Approve, approval).Answer.UnmarshalNew()
	if made, ok := answer.(*pb.TransferResponse); err != nil || !ok || made.Index == 0 {
		t.Errorf("got the answer %v, %v, want that of the transfer", answer, err)
	}
	if got := w.state(id); got != "approved /user/boss" {
		t.Errorf("got %q, want it approved", got)
	}
	grant, err := fsmtest.Ask(w.Operator, ledger.Balance, &pb.BalanceRequest{Path: "/account/grant"})
	if err != nil || grant.DebitsPosted != "5.00" {
		t.Errorf("the grant paid %v, %v, want 5.00", grant, err)
	}
	audit, err := fsmtest.Ask(w.Operator, ledger.Audit, &pb.AuditRequest{Principal: "/user/boss", All: true})
	if err != nil {
		t.Fatal(err)
	}
	done := audit.Lines[len(audit.Lines)-1]
	if !strings.Contains(done.What, "asked for by /user/clerk") || done.Entries != 1 {
		t.Errorf("the last audit line is %v, want a payment that names who asked for it", done)
	}
	_, err = fsmtest.Do(w.boss, request.Approve, approval)
	w.want("approve again", err, fault.Conflict, "is approved")
}

// TestTwoPeople: where a node demands two people, each must have the right.
func TestTwoPeople(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fund("20.00")
	w.Clause("/account/grant", command.Admin, "/role/boss")
	w.Annotate("/account/grant", &pb.Annotation{Tag: "two-people", Content: &pb.Annotation_Text{Text: "grants of the state"}})
	alone := fsmtest.Must(w.clerk, request.Make, w.payment("a")) // who may not spend
	_, err := fsmtest.Do(w.boss, request.Approve, &pb.ApproveRequestRequest{Id: alone.Id})
	w.want("approve for one without the right", err, fault.Conflict, "/user/clerk does not have it")
	deputy := w.Principal("/user/deputy", "/role/boss")
	_, err = fsmtest.Do(deputy, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "b", Debit: "/account/grant", Credit: "/account/shop", Amount: "5.00"}}})
	w.want("spend alone", err, fault.Denied, "requires two people with Spend permission")
	_, err = fsmtest.Do(deputy, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Unannotate{
		Unannotate: &pb.Unannotate{Path: "/account/grant", Tag: "two-people", Unique: 1},
	}}}})
	w.want("take the demand away alone", err, fault.Denied, "requires two people with Admin permission")
	asked := fsmtest.Must(deputy, request.Make, w.payment("c"))
	fsmtest.Must(w.boss, request.Approve, &pb.ApproveRequestRequest{Id: asked.Id})
	fsmtest.Must(w.boss, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "d", Debit: "/account/shop", Credit: "/account/bank", Amount: "5.00"}}})
}

func TestRequestsEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first, second, third := w.pay("a"), w.pay("b"), w.pay("c")
	_, err := fsmtest.Do(w.stranger, request.Deny, &pb.DenyRequestRequest{Id: first})
	w.want("deny by a stranger", err, fault.NotFound, "no request")
	_, err = fsmtest.Do(w.boss, request.Withdraw, &pb.WithdrawRequestRequest{Id: first})
	w.want("withdraw by another", err, fault.NotFound, "no request")
	fsmtest.Must(w.boss, request.Deny, &pb.DenyRequestRequest{Id: first, Reason: "not in May"})
	fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: second})
	w.Wait(30 * 24 * 3600 * 1e9)
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "NOW"}) // log time goes on
	for id, want := range map[string]string{first: "denied /user/boss not in May", second: "withdrawn", third: "expired"} {
		if got := w.state(id); got != want {
			t.Errorf("request %s: got %q, want %q", id, got, want)
		}
	}
	w.Wait(90 * 24 * 3600 * 1e9)
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "LATER"})
	_, err = fsmtest.Ask(w.clerk, request.Describe, &pb.DescribeRequestRequest{Id: second})
	w.want("describe after 90 days", err, fault.NotFound, "no request")
	w.passDays(4000)
	_, err = fsmtest.Ask(w.clerk, request.Describe, &pb.DescribeRequestRequest{Id: third})
	w.want("describe a record after the history's retention", err, fault.NotFound, "no request")
}

// TestWhoSeesRequests: the asker, and who could approve.
func TestWhoSeesRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for i := range 3 {
		w.pay(fmt.Sprint(i))
	}
	fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: "2"})
	for _, test := range []struct {
		name string
		as   *fsmtest.Client
		mine bool
		want string
	}{
		{"the clerk", w.clerk, false, "1 3"}, {"the clerk, of hers", w.clerk, true, "1 2 3"},
		{"the boss", w.boss, false, "1 3"}, {"the boss, of his", w.boss, true, ""}, {"the stranger", w.stranger, false, ""},
	} {
		var got []string
		for cursor := ""; ; {
			page, err := fsmtest.Ask(test.as, request.Requests, &pb.RequestsRequest{Mine: test.mine, Cursor: cursor, Limit: 1})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range page.Requests {
				got = append(got, r.Id)
			}
			if cursor = page.Cursor; cursor == "" {
				break
			}
		}
		if got := strings.Join(got, " "); got != test.want {
			t.Errorf("%s sees %q, want %q", test.name, got, test.want)
		}
	}
}

func TestWhatCannotBeAskedFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	before := w.Hash()
	for name, test := range map[string]struct {
		req  *pb.MakeRequestRequest
		kind fault.Kind
		says string
	}{
		"nothing":            {&pb.MakeRequestRequest{}, fault.Invalid, "cannot be requested for approval"},
		"a read":             {w.wish(&pb.BalanceRequest{}), fault.Invalid, "cannot be requested for approval"},
		"a secret":           {w.wish(&pb.LoginRequest{}), fault.Invalid, "cannot be requested for approval"},
		"a request":          {w.wish(&pb.ApproveRequestRequest{Id: "1"}), fault.Invalid, "cannot be requested for approval"},
		"a malformed one":    {w.wish(&pb.TransferRequest{}), fault.Invalid, "transfer"},
		"a long one":         {w.wish(&pb.TransferRequest{Transfers: []*pb.Transfer{{Id: strings.Repeat("x", request.MaxMessage)}}}), fault.Invalid, "65536"},
		"one for two years":  {&pb.MakeRequestRequest{Command: w.payment("x").Command, UntilUnixNanos: 1 << 62}, fault.Invalid, "366 days"},
		"one with a novel":   {&pb.MakeRequestRequest{Command: w.payment("x").Command, Reason: strings.Repeat("x", 8193)}, fault.Invalid, "8192"},
		"one of a bad field": {&pb.MakeRequestRequest{Command: &anypb.Any{TypeUrl: w.payment("x").Command.TypeUrl, Value: []byte{0x7a, 1, 1}}}, fault.Invalid, "malformed"},
	} {
		_, err := fsmtest.Do(w.clerk, request.Make, test.req)
		w.want(name, err, test.kind, test.says)
	}
	if w.Hash() != before {
		t.Error("a refused request changed the state")
	}
	for i := range request.MaxOpen {
		w.pay(fmt.Sprint(i))
	}
	_, err := fsmtest.Do(w.clerk, request.Make, w.payment("one-more"))
	w.want("one request too many", err, fault.Exhausted, "100 open requests")
}

// ask makes a request and returns its id.
func (w *world) ask(by *fsmtest.Client, m proto.Message) string {
	w.t.Helper()
	return fsmtest.Must(by, request.Make, w.wish(m)).Id
}

func approve(by *fsmtest.Client, id string) error {
	_, err := fsmtest.Do(by, request.Approve, &pb.ApproveRequestRequest{Id: id})
	return err
}

func deny(by *fsmtest.Client, id string) error {
	_, err := fsmtest.Do(by, request.Deny, &pb.DenyRequestRequest{Id: id})
	return err
}

func transfer(id, amount string) *pb.Transfer {
	return &pb.Transfer{Id: id, Debit: "/account/grant", Credit: "/account/shop", Amount: amount}
}

func transfers(all ...*pb.Transfer) *pb.TransferRequest { return &pb.TransferRequest{Transfers: all} }

func changes(all ...*pb.Change) *pb.ChangeRequest { return &pb.ChangeRequest{Changes: all} }

func rename(p, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}
}

func removeTree(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: p, Recursive: true}}}
}

func twoPeople() *pb.Annotation {
	return &pb.Annotation{Tag: "two-people", Content: &pb.Annotation_Text{Text: "important"}}
}
