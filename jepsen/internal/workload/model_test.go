package workload

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// step is an operation of a correct history, and a wrong answer that the model must reject there.
type step struct {
	caller       string
	request      proto.Message
	right, wrong answer
}

type answer struct {
	response proto.Message
	refusal  fault.Kind
}

func ok(response proto.Message) answer { return answer{response: response} }

var (
	accepted        = answer{}
	insufficient    = answer{refusal: fault.Insufficient}
	conflict        = answer{refusal: fault.Conflict}
	denied          = answer{refusal: fault.Denied}
	unauthenticated = answer{refusal: fault.Unauthenticated}
)

func pay(debit, credit, amount string) *pb.Transfer {
	return &pb.Transfer{Debit: debit, Credit: credit, Amount: amount}
}

func ledgerSteps() []step {
	a, b, c := bankAccounts[0], bankAccounts[1], bankAccounts[2]
	created := func(n uint32) answer { return ok(&pb.TransferResponse{Created: n}) }
	op := func(s *pb.Step) *pb.OpRequest { return &pb.OpRequest{Steps: []*pb.Step{s}} }
	capture := func(amount string) *pb.OpRequest {
		return op(&pb.Step{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Hold: "h", Amount: amount}}})
	}
	balances := func(ofA, ofB string) answer {
		res := new(pb.AccountsResponse)
		for path, balance := range map[string]string{a: ofA, b: ofB, c: "0"} {
			res.Accounts = append(res.Accounts, &pb.AccountResponse{Path: path, Balance: &pb.BalanceResponse{Balance: balance, Available: balance}})
		}
		return ok(res)
	}
	return []step{
		{"", transfers(pay(source, a, "10")), created(1), insufficient},
		{"", transfers(pay(a, b, "5"), pay(b, sink, "6")), insufficient, created(2)},
		{"", &pb.AccountsRequest{}, balances("10", "0"), balances("5", "5")},
		{"", op(&pb.Step{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "h", Debit: a, Credit: b, Amount: "6"}}}), accepted, insufficient},
		{"", transfers(pay(a, b, "5")), insufficient, created(1)},
		{"", capture("7"), insufficient, accepted},
		{"", capture("4"), accepted, conflict},
		{"", capture("1"), conflict, accepted},
		{"", &pb.AccountsRequest{}, balances("6", "4"), balances("4", "6")},
	}
}

func accessSteps() []step {
	grant := &pb.ChangeRequest{Changes: []*pb.Change{annotate(spender, nil)}}
	revoke := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Unannotate{}}}}
	return []step{
		{spender, transfers(), denied, accepted},
		{"", grant, accepted, denied},
		{spender, transfers(), accepted, denied},
		{spender, &pb.BalanceRequest{}, ok(&pb.BalanceResponse{DebitsPosted: "1"}), ok(&pb.BalanceResponse{DebitsPosted: "2"})},
		{"", revoke, accepted, answer{refusal: fault.NotFound}},
		{"", &pb.CheckRequest{}, ok(&pb.CheckResponse{}), ok(&pb.CheckResponse{Allowed: true})},
		{spender, transfers(), denied, accepted},
	}
}

func identitySteps() []step {
	session := func(id string) answer { return ok(&pb.WhoamiResponse{Session: id}) }
	return []step{
		{"s1", &pb.WhoamiRequest{}, session("s1"), unauthenticated},
		{"", &pb.RevokeRequest{Session: "s1"}, accepted, denied},
		{"s1", transfers(), unauthenticated, accepted},
		{"s2", &pb.WhoamiRequest{}, session("s2"), session("s1")},
	}
}

func projectSteps() []step {
	members := func(principals ...string) answer {
		res := new(pb.ProjectMembersResponse)
		for _, p := range principals {
			res.Members = append(res.Members, &pb.ProjectMember{Principal: p})
		}
		return ok(res)
	}
	return []step{
		{"", &pb.RemoveMemberRequest{Principal: "ada"}, answer{refusal: fault.NotFound}, accepted},
		{"", &pb.AddMemberRequest{Principal: "ada"}, accepted, answer{refusal: fault.Exists}},
		{"", &pb.AddMemberRequest{Principal: "ada"}, answer{refusal: fault.Exists}, accepted},
		{"", &pb.ProjectMembersRequest{}, members("ada", manager), members(manager)},
	}
}

func claimSteps() (steps []step) {
	place := func(id string) *pb.PlaceClaimsRequest { return &pb.PlaceClaimsRequest{Ids: []string{id}} }
	placed := func(id, port string) answer {
		return ok(&pb.PlaceClaimsResponse{Claims: []*pb.PlacedClaim{{Id: id, Items: []*pb.ClaimItem{{Units: []string{port}}}}}})
	}
	released := func(n uint64) answer { return ok(&pb.ReleaseClaimsResponse{Released: n}) }
	steps = append(steps, step{"", &pb.ClaimsRequest{}, ok(&pb.ClaimsResponse{}), denied})
	for _, port := range []string{"1", "2", "3", "4", "5"} {
		steps = append(steps, step{"", place(port), placed(port, port), insufficient})
	}
	return append(steps,
		step{"", place("over"), insufficient, placed("over", "6")},
		step{"", &pb.ReleaseClaimsRequest{Ids: []string{"2"}}, released(1), released(0)},
		step{"", &pb.ReleaseClaimsRequest{Ids: []string{"2"}}, released(0), released(1)},
		step{"", place("again"), placed("again", "2"), placed("again", "1")},
	)
}

func usageSteps() []step {
	submit := &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{Id: "r", Measures: []*pb.UsageMeasure{{Quantity: "3"}}}}}
	state := func(s string) answer { return ok(&pb.SubmitUsageResponse{Results: []*pb.UsageResult{{State: s}}}) }
	total := func(q string) answer { return ok(&pb.UsageReportResponse{Rows: []*pb.UsageRow{{Quantity: q}}}) }
	return []step{
		{"", submit, state("counted"), state("duplicate")},
		{"", submit, state("duplicate"), state("counted")},
		{"", &pb.UsageReportRequest{}, total("3"), total("6")},
	}
}

func jobSteps() []step {
	taken := func(token uint64) answer {
		return ok(&pb.TakeJobsResponse{Jobs: []*pb.TakenJob{{Id: "j", Token: token}}})
	}
	queues := func(q *pb.QueueDescription) answer { return ok(&pb.QueuesResponse{Queues: []*pb.QueueDescription{q}}) }
	return []step{
		{"", &pb.SubmitJobsRequest{}, ok(&pb.SubmitJobsResponse{Jobs: []*pb.SubmittedJob{{Id: "j"}}}), accepted},
		{"", &pb.TakeJobsRequest{}, taken(5), accepted},
		{"", &pb.TakeJobsRequest{}, accepted, taken(6)},
		{"", &pb.RequeueJobsRequest{Ids: []string{"j"}}, accepted, conflict},
		{"", &pb.TakeJobsRequest{}, taken(6), taken(5)},
		{"", &pb.CompleteJobRequest{Id: "j", Token: 5}, conflict, accepted},
		{"", &pb.CompleteJobRequest{Id: "j", Token: 6}, accepted, conflict},
		{"", &pb.CompleteJobRequest{Id: "j", Token: 6}, ok(&pb.CompleteJobResponse{Existing: true}), accepted},
		{"", &pb.QueuesRequest{}, queues(&pb.QueueDescription{Ended: 1}), queues(&pb.QueueDescription{Running: 1})},
	}
}

func requestSteps() []step {
	return []step{
		{asker, &pb.MakeRequestRequest{}, ok(&pb.MakeRequestResponse{Id: "1"}), denied},
		{"", &pb.RequestsRequest{}, ok(&pb.RequestsResponse{Requests: []*pb.AskedCommand{{Id: "1"}}}), accepted},
		{"", &pb.ApproveRequestRequest{Id: "1"}, accepted, conflict},
		{"", &pb.ApproveRequestRequest{Id: "1"}, conflict, accepted},
		{asker, &pb.WithdrawRequestRequest{Id: "1"}, conflict, accepted},
		{"", &pb.BalanceRequest{}, ok(&pb.BalanceResponse{Balance: "1"}), ok(&pb.BalanceResponse{Balance: "2"})},
	}
}

func notificationSteps() []step {
	ended := func(n uint64) answer { return ok(&pb.QueuesResponse{Queues: []*pb.QueueDescription{{Ended: n}}}) }
	return []step{
		{"", &pb.SubmitJobsRequest{}, ok(&pb.SubmitJobsResponse{Jobs: []*pb.SubmittedJob{{Id: "j"}}}), denied},
		{"", &pb.CancelJobsRequest{Ids: []string{"j"}}, accepted, conflict},
		{"", &pb.QueuesRequest{}, ended(1), ended(0)},
	}
}

func driveSteps() []step {
	op := func(s *pb.FileStep) *pb.DriveOpRequest { return &pb.DriveOpRequest{Steps: []*pb.FileStep{s}} }
	put := op(&pb.FileStep{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: "u"}}})
	restore := op(&pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: "b"}}})
	signed := func(sha256 string) answer {
		return ok(&pb.SignDownloadResponse{Downloads: []*pb.DriveDownload{{File: &pb.DriveFile{Sha256: sha256}}}})
	}
	notFound := answer{refusal: fault.NotFound}
	return []step{
		{"", put, notFound, accepted},
		{"", &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: "a", Sha256: "1"}}}, ok(&pb.BeginUploadsResponse{Uploads: []*pb.BegunUpload{{Id: "u"}}}), denied},
		{"", put, accepted, conflict},
		{"", op(&pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: "a", To: "b"}}}), accepted, notFound},
		{"", restore, notFound, accepted},
		{"", op(&pb.FileStep{Step: &pb.FileStep_Remove{Remove: "b"}}), accepted, notFound},
		{"", restore, accepted, notFound},
		{"", &pb.ListFilesRequest{}, ok(&pb.ListFilesResponse{Files: []*pb.DriveFile{{Path: "b", Sha256: "1"}}}), accepted},
		{"", &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{{Path: "b"}}}, signed("1"), signed("2")},
	}
}

func TestInboxFindsMissingAndUnexpectedMessages(t *testing.T) {
	in := inbox{received: map[string]int{"a": 2, "b": 1}, cancelled: map[string]bool{"a": true, "b": true}}
	if err := in.check([]string{"a"}); err != nil {
		t.Errorf("a duplicate, and a job that a restore undid: %v", err)
	}
	if in.check([]string{"a", "c"}) == nil {
		t.Error("a missing message was not noticed")
	}
	if in.received["d"] = 1; in.check(nil) == nil {
		t.Error("a message about a job that never ended was not noticed")
	}
}

func allocationSteps() []step {
	charge := &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{Measures: []*pb.UsageMeasure{{Quantity: "3"}}}}}
	accounts := func(pool, revenue string) answer {
		return ok(&pb.AccountsResponse{Accounts: []*pb.AccountResponse{
			{Path: allocationPool, Balance: &pb.BalanceResponse{Balance: pool}}, {Path: allocationRevenue, Balance: &pb.BalanceResponse{Balance: revenue}},
		}})
	}
	ended := func(used, left string) answer {
		return ok(&pb.ListAllocationsResponse{Allocations: []*pb.ProjectAllocation{{State: "ended", AtEnd: "return", Granted: "10", Used: used, Left: left}}})
	}
	return []step{
		{"", transfers(pay(source, allocationPool, "50")), accepted, insufficient},
		{"", &pb.GrantAllocationRequest{Amount: "10"}, accepted, conflict},
		{"", charge, accepted, conflict},
		{"", &pb.AccountsRequest{}, accounts("47", "3"), accounts("40", "3")},
		{"", &pb.AccountsRequest{}, accounts("47", "3"), accounts("44", "6")},
		{"", &pb.ListAllocationsRequest{}, ended("3", "0"), ended("3", "7")},
	}
}

func followerSteps() []step {
	grant := &pb.ChangeRequest{Changes: []*pb.Change{annotate(follower, nil)}}
	revoke := &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Unannotate{}}}}
	balance := func(amount string) answer { return ok(&pb.BalanceResponse{Balance: amount}) }
	return []step{
		{follower, &pb.BalanceRequest{}, denied, balance("0")},
		{"", grant, accepted, denied},
		{"", transfers(pay(source, followedFunds, "5")), accepted, insufficient},
		{follower, &pb.BalanceRequest{}, balance("5"), balance("0")},
		{"", revoke, accepted, denied},
		{"", transfers(pay(source, followedFunds, "2")), accepted, insufficient},
		{follower, &pb.BalanceRequest{}, denied, balance("7")},
		{"", &pb.BalanceRequest{}, balance("7"), balance("2")},
	}
}

func counterSteps() []step {
	write := func(value int) *pb.ChangeRequest {
		return &pb.ChangeRequest{Changes: []*pb.Change{annotate(counterPath, counterAnnotation(1, value))}}
	}
	value := func(n int) answer {
		return ok(&pb.DescribeResponse{Annotations: []*pb.Annotation{counterAnnotation(1, n)}})
	}
	return []step{
		{"", write(1), accepted, conflict},
		{"", write(1), conflict, accepted},
		{"", &pb.DescribeRequest{}, value(1), value(2)},
		{"", write(2), accepted, conflict},
	}
}

func feedSteps() []step {
	balance := func(amount string) answer { return ok(&pb.BalanceResponse{Balance: amount}) }
	return []step{
		{"", transfers(pay(source, shownTenant.account(), "3")), accepted, insufficient},
		{"", transfers(pay(source, hiddenTenant.account(), "4")), accepted, insufficient},
		{"", &pb.BalanceRequest{}, balance("3"), balance("7")},
		{"", &pb.VoidUsageRequest{}, accepted, conflict},
	}
}

func TestModels(t *testing.T) {
	histories := map[string][]step{
		"ledger": ledgerSteps(), "access": accessSteps(), "identity": identitySteps(), "projects": projectSteps(), "transactions": transactionSteps(),
		"claims": claimSteps(), "usage": usageSteps(), "jobs": jobSteps(), "requests": requestSteps(),
		"notifications": notificationSteps(), "allocations": allocationSteps(), "drives": driveSteps(), "sales": salesSteps(),
		"followers": followerSteps(), "counter": counterSteps(), "feed": feedSteps(),
	}
	for i, w := range All() {
		if len(histories[w.Name]) == 0 {
			t.Errorf("workload %s has no history here", w.Name)
		}
		model := w.Model.Clone()
		for number, s := range histories[w.Name] {
			op := func(a answer) *history.Op {
				return &history.Op{Caller: s.caller, Request: s.request, Response: a.response, Refusal: a.refusal}
			}
			if model.Clone().Step(op(s.wrong)) == nil {
				t.Errorf("%s, step %d: the model accepts the wrong answer %v", w.Name, number, s.wrong)
			}
			if err := model.Step(op(s.right)); err != nil {
				t.Errorf("%s, step %d: the model rejects the right answer: %v", w.Name, number, err)
			}
		}
		if !reflect.DeepEqual(w.Model, All()[i].Model) {
			t.Errorf("%s: a clone changed its original to %v", w.Name, w.Model)
		}
	}
}
