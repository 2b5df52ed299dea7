package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

func searchAudit(t *testing.T, by *fsmtest.Client, req *pb.AuditRequest) *pb.AuditResponse {
	t.Helper()
	req.All = true
	res, err := fsmtest.Ask(by, ledger.Audit, req)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func newestLine(t *testing.T, by *fsmtest.Client) *pb.AuditLine {
	t.Helper()
	return searchAudit(t, by, &pb.AuditRequest{NewestFirst: true, Limit: 1}).Lines[0]
}

func wantParts(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s: got %.2000q, want it to contain %q", what, text, part)
		}
	}
}

var longDescription = strings.Repeat("why ", 63) + "end"

// describedTransfers returns transfers, and what an audit line says of each.
func describedTransfers(prefix string, n int) (all []*pb.Transfer, details []string) {
	for i := range n {
		id := fmt.Sprint(prefix, i)
		all = append(all, &pb.Transfer{Id: id, Debit: "/account/a", Credit: "/account/b", Amount: "1.50", Description: longDescription})
		details = append(details, fmt.Sprintf("%s: debit /account/a, credit /account/b, amount 1.50, description %q", id, longDescription))
	}
	return all, details
}

func TestLinesOfMoneyAreNotCut(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	var wanted []string
	for _, n := range []int{1, 4, 5, 200, 7} {
		list, details := describedTransfers(fmt.Sprint("list", n, "-"), n)
		fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: list})
		wanted = slices.Insert(wanted, 0, strings.Join(details, "; "))
	}
	for i, l := range searchAudit(t, c.auditor, &pb.AuditRequest{NewestFirst: true, Limit: 5}).Lines {
		if l.Details != wanted[i] || l.Hash == "" {
			t.Errorf("%s: got the details %q and the hash %q, want %q and a hash", l.What, l.Details, l.Hash, wanted[i])
		}
	}
	c.View(func(v *command.ReadView) {
		for l := range audit.Lines.All(v) {
			if size := len(kv.Append(nil, l.Fields)); l.Entries > 4 && size > 300 {
				t.Errorf("the line of %s takes %d bytes, although the journal has its transfers", l.What, size)
			}
		}
	})

	list, details := describedTransfers("chain", 8)
	list[0].Id = "list1-0"
	list[5].Linked, list[6].Credit = true, "/account/none"
	fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: list, Chains: true})
	made, undone, _ := strings.Cut(newestLine(t, c.auditor).Details, "not made")
	wantParts(t, "the chains that were made", made, details[1], details[7], "made before: 1")
	wantParts(t, "the chain that was refused", undone, details[5], "chain6: debit /account/a, credit /account/none")

	list, details = describedTransfers("step", 40)
	list = append(list, &pb.Transfer{Id: "split", Debit: "/account/a", Amount: "1", Shares: []*pb.Share{{Credit: "/account/b", Weight: 3}}})
	op := &pb.OpRequest{}
	for _, transfer := range list {
		op.Steps = append(op.Steps, &pb.Step{Step: &pb.Step_Transfer{Transfer: transfer}})
	}
	fsmtest.Must(c.Operator, ledger.Op, op)
	l := newestLine(t, c.auditor)
	wantParts(t, "an op", l.What+l.Details, append(details, "transfer step39, transfer split", "shares [ { credit /account/b, weight 3 } ]")...)
}

func TestLinesOfRefusalsAreNotCut(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	long := "/account" + strings.Repeat("/"+strings.Repeat("n", 50), 8)
	_, err := fsmtest.Do(c.Operator, ledger.CloseAccount, &pb.CloseAccountRequest{Path: long})
	if l := newestLine(t, c.auditor); err == nil || !strings.Contains(l.What, long) || l.Message != err.Error() {
		t.Errorf("got the line %v, want the whole path and the refusal %q", l, err)
	}

	load := &pb.ChangeRequest{}
	for i := range 50 {
		load.Changes = append(load.Changes, create(fmt.Sprint("/user/intruder", i)))
	}
	_, _ = fsmtest.Do(c.rosa, acl.Change, load)
	if l := newestLine(t, c.auditor); l.Refusal == "" || strings.Count(l.Details, "create /user/intruder") != 50 {
		t.Errorf("got the line %v, want a refusal with 50 changes", l)
	}

	// The details name an account at their end, so they are only for those who may read that one too.
	c.Clause("/account", command.Read, "/role/clerk")
	clerk := c.Principal("/user/clerk", "/role/clerk")
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/closed", Asset: "USD"})
	c.Clause("/account/closed", command.Read, "/role/boss")
	list, details := describedTransfers("t", 40)
	for _, last := range []string{"/account/b", "/account/closed"} {
		list[39].Credit = last
		_, _ = fsmtest.Do(c.rosa, ledger.Transfer, &pb.TransferRequest{Transfers: list})
		wantParts(t, "a refused list", newestLine(t, c.auditor).Details, details[38], "t39: debit /account/a, credit "+last)
		if got, want := newestLine(t, clerk).Details != "", last == "/account/b"; got != want {
			t.Errorf("the clerk sees the details of a list that ends with %s: got %v, want %v", last, got, want)
		}
	}
}

func TestLongRefusalsOfAnHourAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newAuditedCentre(t)
	list, details := describedTransfers("t", 4000)
	whole := strings.Join(details, "; ") // 1.3 MiB
	refuse := func(by *fsmtest.Client) string {
		_, _ = fsmtest.Do(by, ledger.Transfer, &pb.TransferRequest{Transfers: list})
		return newestDetails(t, c.auditor)
	}
	for i := range 3 {
		if got := refuse(c.rosa); got != whole {
			t.Fatalf("refusal %d has %d bytes of details, want %d", i, len(got), len(whole))
		}
	}
	if got := refuse(c.rosa); len(got) > 1000 || !strings.HasPrefix(got, "shortened from ") {
		t.Errorf("beyond the limit: got %.200q in %d bytes, want short details that say so", got, len(got))
	}
	if refuse(c.mia) != whole {
		t.Error("the refusal of another principal is shortened")
	}
	if c.Wait(3600 * calendar.Second); refuse(c.rosa) != whole {
		t.Error("a refusal of the next hour is shortened")
	}

	// One transfer that succeeds does not lift the limit from the others.
	for _, transfer := range list[1:] {
		transfer.Linked, transfer.Credit = transfer != list[len(list)-1], "/account/c"
	}
	for i := range 4 {
		list[0].Id = fmt.Sprint("made", i)
		fsmtest.Must(c.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: list, Chains: true})
		if got := newestDetails(t, c.auditor); strings.Contains(got, "shortened from ") != (i == 3) || len(got) < 2000 != (i == 3) {
			t.Errorf("partly refused list %d: got %.800q in %d bytes, want only the last one shortened", i, got, len(got))
		}
	}
}

// newestDetails joins the details of the last command's parts.
func newestDetails(t *testing.T, by *fsmtest.Client) string {
	t.Helper()
	var parts []string
	for req := (&pb.AuditRequest{NewestFirst: true, Limit: 1}); ; {
		res := searchAudit(t, by, req)
		if parts = slices.Insert(parts, 0, res.Lines[0].Details); res.Lines[0].Part == 0 {
			return strings.Join(parts, "; ")
		}
		req.Cursor = res.Cursor
	}
}

func TestLinesOfLongTextsContinueInParts(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newAuditedCentre(t)
	c.Clause("/account", command.Read, "/role/clerk")
	clerk := c.Principal("/user/clerk", "/role/clerk")
	long := "/account" + strings.Repeat("/"+strings.Repeat("n", 50), 9)
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: long, Asset: "USD"})
	c.Clause(path.Path(long), command.Read, "/role/boss")
	const ops, steps = 7, 1000
	for n := range ops {
		op := &pb.OpRequest{}
		for i := range steps { // quoting triples the description
			transfer := &pb.Transfer{Id: fmt.Sprint(n, "-", i), Debit: "/account/a", Credit: long, Amount: "1", Description: strings.Repeat("\u00a0", 128)}
			op.Steps = append(op.Steps, &pb.Step{Step: &pb.Step_Transfer{Transfer: transfer}})
		}
		fsmtest.Must(c.Operator, ledger.Op, op)
	}
	found, parts, pages := 0, 0, 0
	for req := (&pb.AuditRequest{}); pages == 0 || req.Cursor != ""; pages++ {
		res := searchAudit(t, c.auditor, req)
		if size := proto.Size(res); size > 8<<20+1000 {
			t.Errorf("a page has %d bytes, want at most 8 MiB", size)
		}
		for _, l := range res.Lines {
			found += strings.Count(l.Details, ", credit "+long)
			if l.Part > 0 {
				parts++
			}
		}
		req.Cursor = res.Cursor
	}
	// Each operation has 128,000 erasable words, and a line holds 50,000.
	if found != ops*steps || parts != 2*ops || pages != 2 {
		t.Errorf("got %d steps, with %d further parts on %d pages; want %d, %d and 2", found, parts, pages, ops*steps, 2*ops)
	}
	if l := newestLine(t, clerk); l.Part != 0 || l.Details != "" {
		t.Errorf("the clerk sees part %d with %d bytes of details, want only the first, without them", l.Part, len(l.Details))
	}
}

func TestWhatEndsByItselfHasValuesBeforeAndAfter(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	now := c.Position().Time
	c.Principal("/user/guest")
	fsmtest.Must(c.Operator, project.AddMember, &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/guest", EndUnixNanos: now + calendar.Day})
	fsmtest.Must(c.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: "/project/p", Amount: "10", Source: "/account/a", Renew: "month", EndUnixNanos: now + 365*calendar.Day,
	})
	c.Wait(32 * calendar.Day)
	fsmtest.Must(c.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/guest"})
	wantParts(t, "disabling", newestLine(t, c.auditor).Details, "change principal /user/guest: status enabled -> disabled")

	byCluster := auditOf(t, c.auditor, &pb.AuditRequest{Account: "/project/p", Principal: string(command.System)})
	wantParts(t, "the changes that the cluster made", strings.Join(sentencesOf(byCluster...), "\n"),
		"remove role /role/in/p/+member of /user/guest", "remove membership /user/guest of /project/p: until ",
		"add allocation 2 of /project/p: granted 10.00 USD", "change allocation 1 of /project/p: renew month -> none")
}

func TestLinesThatARestoreDroppedAreReported(t *testing.T) {
	t.Parallel()
	c := newAuditedCentre(t)
	c.Clause("/data/x", command.Read, "/role/early", "/role/late")
	c.Principal("/user/early", "/role/early")
	backup, saved := c.Save(), c.Position().Time
	c.Wait(calendar.Day)
	c.Principal("/user/late", "/role/late")
	granted := c.Position().Time
	c.Wait(calendar.Day)
	restored := c.Restore(backup).Time

	for _, test := range []struct {
		from, until int64
		warns       bool
	}{{0, 0, true}, {granted, granted + 1, true}, {0, saved, false}, {restored + 1, 0, false}} {
		res := searchAudit(t, c.auditor, &pb.AuditRequest{Account: "/user/late", FromUnixNanos: test.from, UntilUnixNanos: test.until})
		got, want := [2]int64{res.DroppedFromUnixNanos, res.DroppedUntilUnixNanos}, [2]int64{}
		if test.warns {
			want = [2]int64{saved, restored}
		}
		if len(res.Lines) > 0 || got != want {
			t.Errorf("from %d until %d: got %d lines and the gap %v, want none and %v", test.from, test.until, len(res.Lines), got, want)
		}
	}
	for principal, want := range map[string]int64{"/user/early": 0, "/user/late": restored} {
		res, err := fsmtest.Ask(c.auditor, history.Explain, &pb.PastCheckRequest{
			Principal: principal, Operation: "Read", Path: "/data/x", Period: &pb.HistoryPeriod{FromUnixNanos: granted + calendar.Second, UntilUnixNanos: granted + 2*calendar.Second},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := res.Grants[0].Granted.AuditDroppedUnixNanos; got != want {
			t.Errorf("the line of the grant to %s was dropped at %d, want %d", principal, got, want)
		}
	}
}
