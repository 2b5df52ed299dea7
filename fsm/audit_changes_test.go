package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// auditedCentre has the project /project/p, which mia manages and of which rosa is a member.
type auditedCentre struct {
	*fsmtest.Machine
	auditor, mia, rosa *fsmtest.Client
}

func newAuditedCentre(t *testing.T) *auditedCentre {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Clause("/", command.View)
	m.Clause("/", command.Audit, "/role/auditor")
	m.Directory("/project")
	m.Directory("/resource")
	c := &auditedCentre{m, m.Principal("/user/aud", "/role/auditor"), m.Principal("/user/mia"), m.Principal("/user/rosa")}
	fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/p", Manager: "/user/mia", Members: []string{"/user/rosa"}})
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/api"})
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	for _, p := range []string{"/account/a", "/account/b"} {
		fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD", Overdraft: ledger.Unlimited})
	}
	return c
}

// auditOf returns all lines that a search finds, from small pages.
func auditOf(t *testing.T, by *fsmtest.Client, req *pb.AuditRequest) (lines []*pb.AuditLine) {
	t.Helper()
	req.All, req.Limit = true, 2
	for {
		res, err := fsmtest.Ask(by, ledger.Audit, req)
		if err != nil {
			t.Fatal(err)
		}
		if lines, req.Cursor = append(lines, res.Lines...), res.Cursor; res.Cursor == "" {
			return lines
		}
	}
}

func sentencesOf(lines ...*pb.AuditLine) (all []string) {
	for _, l := range lines {
		for _, c := range l.Changes {
			all = append(all, audit.Sentence(c))
		}
	}
	return all
}

func renameTo(p, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}
}

func TestAuditLinesHaveValuesBeforeAndAfter(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	want := func(pattern string) {
		t.Helper()
		res, err := fsmtest.Ask(c.auditor, ledger.Audit, &pb.AuditRequest{All: true, NewestFirst: true, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		for part := range strings.SplitSeq(pattern, "*") {
			if got := res.Lines[0].Details; !strings.Contains(got, part) || strings.Contains(got, "s3cret") {
				t.Errorf("got the details %q, want %q and no secret", got, pattern)
			}
		}
	}
	putPlan := func(price string, days int64) {
		plan := &pb.UsagePlan{Resource: "/resource/api", Name: "basic", WithoutPrice: "free", Revenue: []string{"/account/b"},
			Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: price}}}}}
		if days > 0 {
			plan.FromUnixNanos = calendar.NextDay(c.Position().Time) + days*calendar.Day
		}
		fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan})
	}
	putPlan("0.5", 0)
	want("add plan basic*price of calls in USD 0.5")
	putPlan("7.77", 40)
	want("change plan basic from * of /resource/api: price of calls in USD 0.5 -> 7.77")
	putPlan("2", 20) // it renumbers the later version
	want("USD 0.5 -> 2")
	fsmtest.Must(c.Operator, billing.CorrectPrice, &pb.CorrectPriceRequest{Resource: "/resource/api", Name: "basic", Metric: "calls", Price: "0.4", Reason: "typo"})
	want("USD 0.5 -> 0.4")
	for _, total := range []string{"10", "20"} {
		fsmtest.Must(c.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/api", Total: total})
	}
	want("change quota /resource/api of /project/p: total 10 -> 20")
	for _, account := range []string{"/account/a", "/account/b"} {
		fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{account}, Resources: []string{"/resource/api"}})
	}
	want("accounts /account/a -> /account/b")
	for _, amount := range []string{"5", "6"} {
		fsmtest.Must(c.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: "/project/p", Member: "/user/rosa", Amount: amount, Asset: "USD"})
	}
	want("change member cap /user/rosa of /project/p: cap 5.00 -> 6.00")
	fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: "/account/a", Overdraft: new("30")})
	want("change account /account/a: overdraft unlimited -> 30.00")
	for _, weight := range []uint32{2, 3} {
		fsmtest.Must(c.Operator, job.SetShare, &pb.SetShareRequest{Project: "/project/p", Weight: weight})
	}
	want("weight 2 -> 3")
	fsmtest.Must(c.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: "chat", Url: "https://chat.example.org/s3cret"})
	want("add notification destination chat: host chat.example.org")
	c.Annotate("/user/rosa", &pb.Annotation{Tag: "token", Content: &pb.Annotation_Text{Text: "s3cret"}})
	want("add annotation token-1 of /user/rosa")
	fsmtest.Must(c.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/p", Principal: "/user/rosa"})
	want("remove role /role/in/p/+member of /user/rosa")
}

func TestALargeChangeIsAuditedAndArchivedInFull(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	const users = 130
	load := []*pb.Change{create("/role/patients")}
	for i := range users {
		user := fmt.Sprint("/user/u", i)
		grant := &pb.Annotate{Path: user, Annotation: fsmtest.AppliedRole("/role/patients")}
		load = append(load, create(user), &pb.Change{Change: &pb.Change_Annotate{Annotate: grant}})
	}
	wide := &pb.RoleSet{}
	for i := range tree.MaxSetRoles {
		role := fmt.Sprint("/role/", strings.Repeat("r", 50), i)
		load, wide.Roles = append(load, create(role)), append(wide.Roles, &pb.RoleName{Path: role})
	}
	clause := &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Read", Sets: slices.Repeat([]*pb.RoleSet{wide}, 8)}}}
	load = append(load, create("/data/x"), &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/data/x", Annotation: clause}}})
	c.Directory("/data")
	fsmtest.Must(c.Operator, acl.Change, &pb.ChangeRequest{Changes: load})

	if got := sentencesOf(auditOf(t, c.auditor, &pb.AuditRequest{Account: "/role/patients"})...); len(got) != 1+users {
		t.Errorf("the role has %d changes, want its creation and %d grants", len(got), users)
	}
	want := []string{"add node /user/u99", "add role /role/patients of /user/u99"}
	if diff := cmp.Diff(want, sentencesOf(auditOf(t, c.auditor, &pb.AuditRequest{Account: "/user/u99"})...)); diff != "" {
		t.Errorf("the changes of one user (-want +got):\n%s", diff)
	}
	ofClause := sentencesOf(auditOf(t, c.auditor, &pb.AuditRequest{Account: "/data/x"})...)
	if got := strings.Count(strings.Join(ofClause, " "), "/role/r"); len(ofClause) < 3 || got != 8*tree.MaxSetRoles {
		t.Errorf("the clause has %d roles in %d changes, want %d in several", got, len(ofClause), 8*tree.MaxSetRoles)
	}

	batch, err := fsmtest.Ask(c.Operator, ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: c.Position().Time + 1})
	if err != nil {
		t.Fatal(err)
	}
	hash := ""
	for i, x := range batch.Lines {
		if !audit.Follows(x, hash) {
			t.Fatalf("exported line %d does not match its hash", i)
		}
		if len(x.Line.Changes) > 0 {
			if x.Line.Changes[0].Name += "x"; audit.Follows(x, hash) {
				t.Fatalf("line %d matches its hash with a forged change", i)
			}
		}
		hash = x.Line.Hash
	}
	// The archive may end between two parts of the load, and the books must still verify.
	last := len(batch.Lines) - 2
	fsmtest.Must(c.Operator, ledger.DropAudit, &pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: uint64(last + 1), Hash: batch.Lines[last].Line.Hash}})
	if left := auditOf(t, c.auditor, &pb.AuditRequest{}); len(left) != 2 || left[0].Part == 0 {
		t.Errorf("%d lines are left, want the last part and the drop", len(left))
	}
}

func TestAnAuditSearchFollowsRenames(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	c.Principal("/user/ann", "/role/x")
	c.Change(renameTo("/user/ann", "anna"))
	c.Principal("/user/ann", "/role/y")
	c.Change(renameTo("/user/anna", "annie"))
	for at, want := range map[string][]string{
		"/user/annie": {
			"add node /user/ann", "add role /role/x of /user/ann",
			"rename node /user/anna: path /user/ann -> /user/anna", "rename node /user/annie: path /user/anna -> /user/annie",
		},
		"/role/x": {"add node /role/x", "add role /role/x of /user/ann"},
	} {
		if diff := cmp.Diff(want, sentencesOf(auditOf(t, c.auditor, &pb.AuditRequest{Account: at})...)); diff != "" {
			t.Errorf("the changes of %s (-want +got):\n%s", at, diff)
		}
	}
}

func TestNewestFirstReversesEveryAuditSearch(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	from := c.Position().Time
	var until int64
	for i := range 5 {
		pay := &pb.Transfer{Id: fmt.Sprint(i), Debit: "/account/a", Credit: "/account/b", Amount: "1"}
		fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{pay}})
		until = c.Position().Time
		fsmtest.Must(c.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: "/account/a", Ceiling: new(fmt.Sprint(i + 1))})
		c.Change(renameTo("/user/rosa"+strings.Repeat("a", i), "rosa"+strings.Repeat("a", i+1)))
	}
	operator := auditOf(t, c.auditor, &pb.AuditRequest{})[0].Principal
	for _, search := range [][2]string{{}, {"/account/a"}, {"/account/b"}, {"/user/rosaaaaaa"}, {"", operator}} {
		for _, period := range [][2]int64{{}, {from, until}} {
			ids := func(newestFirst bool) (all []uint64) {
				req := &pb.AuditRequest{Account: search[0], Principal: search[1], FromUnixNanos: period[0], UntilUnixNanos: period[1], NewestFirst: newestFirst}
				for _, l := range auditOf(t, c.auditor, req) {
					all = append(all, l.Index)
				}
				return all
			}
			want, got := ids(false), ids(true)
			if slices.Reverse(got); len(want) < 4 || !slices.Equal(got, want) {
				t.Errorf("%v in %v: got the lines %v in reverse, want %v and at least 4", search, period, got, want)
			}
		}
	}
}

func TestFollowingTheAuditLogRepeatsNothing(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	req := &pb.AuditRequest{All: true, Follow: true}
	next := func() []string {
		res, err := fsmtest.Ask(c.auditor, ledger.Audit, req)
		if err != nil {
			t.Fatal(err)
		}
		req.Cursor = res.ResumeCursor
		return sentencesOf(res.Lines...)
	}
	if first, second := next(), next(); len(first) == 0 || len(second) != 0 {
		t.Errorf("got %d changes and then %d, want some and then none", len(first), len(second))
	}
	c.Leaf("/user/new")
	if got := next(); !slices.Equal(got, []string{"add node /user/new"}) {
		t.Errorf("got %q, want the new user", got)
	}
}

func TestWhoSeesAnAuditLine(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	c.Clause("/data/open", command.Read, "/role/in/p/+member")
	c.Clause("/data/closed", command.View, "/role/boss")
	fsmtest.Must(c.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{create("/data/other"), annotateText("/data/open"), annotateText("/data/closed")}})
	c.Clause("/resource/api", command.Admin, "/role/boss")
	asked, err := anypb.New(&pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/api", Total: "77"})
	if err != nil {
		t.Fatal(err)
	}
	c.Clause("/resource/api", command.Read)
	fsmtest.Must(c.mia, request.Make, &pb.MakeRequestRequest{Command: asked})

	for _, test := range []struct {
		name           string
		by             *fsmtest.Client
		request, other bool
	}{{"the auditor", c.auditor, true, true}, {"the manager", c.mia, true, false}, {"a member", c.rosa, false, false}} {
		for _, at := range []path.Path{"", "/project/p"} {
			lines := auditOf(t, test.by, &pb.AuditRequest{Account: string(at)})
			if got := slices.ContainsFunc(lines, func(l *pb.AuditLine) bool { return l.Command == request.Make.Name }); got != test.request {
				t.Errorf("%s sees the request in a search for %q: got %v, want %v", test.name, at, got, test.request)
			}
		}
		all := fmt.Sprint(auditOf(t, test.by, &pb.AuditRequest{}))
		if !strings.Contains(all, "add annotation note-1 of /data/open") || strings.Contains(all, "/data/other") != test.other || strings.Contains(all, "closed") != test.other {
			t.Errorf("%s sees %s, want the change of /data/open, and the others: %v", test.name, all, test.other)
		}
	}
}

func TestAReaderOfARelatedNodeGetsNoSummary(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	clerk := c.Principal("/user/clerk", "/role/clerk")
	c.Clause("/user/rosa", command.Read, "/role/clerk")
	fsmtest.Must(c.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: "/project/p", Member: "/user/rosa", Amount: "5", Asset: "USD"})
	isCap := func(l *pb.AuditLine) bool { return l.Command == billing.SetMemberCap.Name }
	for by, want := range map[*fsmtest.Client]bool{c.auditor: true, clerk: false} {
		if got := slices.ContainsFunc(auditOf(t, by, &pb.AuditRequest{Account: "/user/rosa"}), isCap); got != want {
			t.Errorf("a search for the member finds her cap: got %v, want %v", got, want)
		}
	}
}

func annotateText(p string) *pb.Change {
	note := &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{Text: "t"}}
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: note}}}
}
