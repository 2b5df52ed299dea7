package request_test

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

// closed lists closed requests a page at a time.
func (w *world) closed(reader *fsmtest.Client, of string) (ids []string) {
	w.t.Helper()
	req := &pb.RequestsRequest{Closed: true, Project: of, Limit: 1}
	for {
		res, err := fsmtest.Ask(reader, request.Requests, req)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, r := range res.Requests {
			ids = append(ids, r.Id)
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			return ids
		}
	}
}

func (w *world) passDays(days int64) {
	w.Wait(days * calendar.Day)
	w.Apply()
}

func TestARestoreArchivesOldDecisions(t *testing.T) {
	t.Parallel()
	w := newWorldAt(t, 5)
	denied := w.pay("a")
	fsmtest.Must(w.Operator, request.Deny, &pb.DenyRequestRequest{Id: denied})
	backup := w.Save()
	w.passDays(100)
	w.Restore(backup)
	if got, want := w.closed(w.clerk, ""), []string{denied}; !slices.Equal(got, want) {
		t.Errorf("the asker sees %v, want %v", got, want)
	}
}

func TestDecisionsAreRecords(t *testing.T) {
	t.Parallel()
	const lab = "/project/lab"
	w := newWorldAt(t, 4)
	auditor, admin := w.Principal("/user/auditor", "/role/auditor"), w.Principal("/user/admin", "/role/admin", "/role/cloudadmin")
	w.Clause("/", command.Audit, "/role/auditor")
	w.LocalClause("/", command.Admin, "/role/admin")
	w.Directory("/project")
	created := fsmtest.Must(w.clerk, request.Make, w.wish(&pb.CreateProjectRequest{Path: lab, Manager: "/user/boss", Members: []string{"/user/clerk", "/user/stranger"}})).Id
	fsmtest.Must(w.Operator, request.Approve, &pb.ApproveRequestRequest{Id: created})
	w.Upgrade()
	denied := fsmtest.Must(w.clerk, request.Make, w.wish(&pb.AddMemberRequest{Project: lab, Principal: "/user/admin"})).Id
	fsmtest.Must(w.Operator, request.Deny, &pb.DenyRequestRequest{Id: denied})
	payment, withdrawn := w.pay("a"), w.pay("b")
	fsmtest.Must(w.Operator, request.Deny, &pb.DenyRequestRequest{Id: payment})
	fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: withdrawn})

	wantSeen := func(who string, reader *fsmtest.Client, of string, want ...string) {
		t.Helper()
		if got := w.closed(reader, of); !slices.Equal(got, want) {
			t.Errorf("%s sees %v, want %v", who, got, want)
		}
	}
	wantSeen("the admin", admin, "", withdrawn, payment, denied, created)
	w.passDays(3000)
	w.Restore(w.Save())
	wantSeen("the auditor", auditor, "", payment, denied, created)
	wantSeen("the asker", w.clerk, "", payment, denied, created)
	wantSeen("the admin", admin, lab, denied, created)
	wantSeen("the manager", w.boss, "", denied, created)
	wantSeen("a member", w.stranger, "")

	fsmtest.Must(w.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: lab, Manager: "/user/stranger"})
	wantSeen("the manager of a namesake", w.stranger, "")
	wantSeen("the admin", admin, "", payment, denied, created)

	w.Remove("/user/clerk")
	wantSeen("a namesake of the asker", w.Principal("/user/clerk"), "")
	shown, err := fsmtest.Ask(auditor, request.Describe, &pb.DescribeRequestRequest{Id: denied})
	if shown.GetReason() == "" || shown.AskerName != "clerk (removed)" {
		t.Errorf("got %v and %v, want the reason of a removed asker", shown, err)
	}

	fsmtest.Must(w.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{Days: 3001})
	w.passDays(2)
	wantSeen("after the retention, the auditor", auditor, "")
}

func TestAnOpenRequestGetsOneReminder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	notifytest.Record(w.Machine)
	waiting := w.pay("a")
	fsmtest.Must(w.boss, request.Deny, &pb.DenyRequestRequest{Id: w.pay("b")})
	for day := 1; day <= 31; day++ {
		w.passDays(1)
		var got, want []string
		for _, e := range notifytest.Events(w.Machine) {
			if e.Type == notify.RequestExpiring {
				got = append(got, e.Request)
			}
		}
		if day >= 23 {
			want = []string{waiting}
		}
		if !slices.Equal(got, want) {
			t.Errorf("day %d: reminders of %v, want %v", day, got, want)
		}
	}
}

func TestRequestsThatWaitedInVainAreRecords(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	mistake, questioned, givenUp, expired := w.pay("a"), w.pay("b"), w.pay("c"), w.pay("d")
	fsmtest.Must(w.boss, request.Comment, &pb.CommentOnRequestRequest{Id: questioned, Text: "What for?"})
	for _, id := range []string{mistake, questioned, givenUp} {
		fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: id})
		w.passDays(4)
	}
	w.passDays(30)
	w.passDays(1000)
	if got, want := w.closed(w.clerk, ""), []string{expired, givenUp, questioned}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRecordNamesNoNamesake(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/boss", Members: []string{"/user/clerk"}})
	id := fsmtest.Must(w.clerk, request.Make, w.wish(&pb.AddMemberRequest{Project: "/project/lab", Principal: "/user/stranger"})).Id
	fsmtest.Must(w.Operator, request.Deny, &pb.DenyRequestRequest{Id: id})
	for _, p := range []path.Path{"/user/clerk", "/user/stranger"} {
		w.Remove(p)
		w.Principal(p)
	}
	shown, err := fsmtest.Ask(w.Operator, request.Describe, &pb.DescribeRequestRequest{Id: id})
	if shown.GetAsker() != "/user/clerk (removed)" || !strings.Contains(shown.Headline, "add stranger (removed) to") {
		t.Errorf("got %v and %v, want both people marked as removed", shown, err)
	}
}

func TestRecordOfARenewalKeepsWhatWasGranted(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	id := fsmtest.Must(c.clerk, request.Make, c.wish(&pb.RenewAllocationRequest{Allocation: "1"})).Id
	asked, _ := fsmtest.Ask(c.clerk, request.Describe, &pb.DescribeRequestRequest{Id: id})
	fsmtest.Must(c.boss, request.Approve, &pb.ApproveRequestRequest{Id: id})
	fsmtest.Must(c.boss, billing.ChangeAllocation, &pb.ChangeAllocationRequest{Allocation: "1", Add: "7"})
	c.passDays(1000)
	kept, err := fsmtest.Ask(c.clerk, request.Describe, &pb.DescribeRequestRequest{Id: id})
	if kept.GetEndUnixNanos() != asked.EndUnixNanos || !strings.Contains(kept.Headline, "with 500,000 USD until") {
		t.Errorf("got %v and %v, want the amount and the end of %v", kept, err, asked)
	}
}

func TestIncreaseNamesOneOfSeveralResources(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/batch"})
	second := c.grant("10")
	second.Project = climate
	second.Resources = []string{"/resource/batch"}
	granted := fsmtest.Must(c.Operator, billing.GrantAllocation, second).Allocation
	id := fsmtest.Must(c.clerk, request.Make, c.wish(&pb.ChangeAllocationRequest{Allocation: granted.Id, Add: "5"})).Id
	shown, err := fsmtest.Ask(c.Operator, request.Describe, &pb.DescribeRequestRequest{Id: id})
	if !strings.Contains(shown.GetHeadline(), "5 USD more for Climate models on batch") {
		t.Errorf("got %v and %v, want a headline with the resource", shown, err)
	}
}
