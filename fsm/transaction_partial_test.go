package fsm_test

import (
	"errors"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestTransactionAllowsAnUnfinishedStepOnlyAtItsEnd(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	now := c.Position().Time
	var records []*pb.UsageRecord
	for i := range billing.MaxRecords + 1 {
		records = append(records, &pb.UsageRecord{
			Source: "meter", Id: strconv.Itoa(i), Project: "/project/p0", Resource: "/resource/hpc", Plan: "missing", Instance: "one",
			StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: "1"}},
		})
	}
	fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: records[:1]})
	fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: records[1:]})
	retry := &pb.RetryUsageRequest{Resource: "/resource/hpc"}

	_, err := fsmtest.Do(c.Operator, fsm.Transact, c.transaction(retry, createStep("/user/ada")))
	c.wantRefusal(err, 0, fault.Exhausted, "last step")
	res := fsmtest.Must(c.Operator, fsm.Transact, c.transaction(createStep("/user/ada"), retry))
	var retried pb.RetryUsageResponse
	if err := res.Responses[1].UnmarshalTo(&retried); err != nil || retried.Next == "" {
		t.Errorf("the last step returned the cursor %q, %v; want one to continue from", retried.Next, err)
	}
}

func TestTransactionAndApprovalRefuseTheSameParts(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	pin := &pb.PinUnixNamesRequest{Resource: "/resource/hpc", Principals: []string{"/user/boss"}}
	addition := &pb.AddMemberRequest{Project: "/project/p0", Principal: "/user/boss"}
	fsmtest.Must(c.Operator, fsm.Transact, c.transaction(addition))
	made := fsmtest.Must(c.clerk, request.Make, &pb.MakeRequestRequest{Command: c.transaction(pin).Steps[0], Reason: "new member"})
	fsmtest.Must(c.Operator, fsm.Transact, c.transaction(&pb.RemoveMemberRequest{Project: "/project/p0", Principal: "/user/boss"}))
	for _, step := range []proto.Message{pin, &pb.ApproveRequestRequest{Id: made.Id}} {
		_, err := fsmtest.Do(c.Operator, fsm.Transact, c.transaction(step))
		c.wantRefusal(err, 0, fault.Conflict, "not a member")
	}
}

func TestTransactionNamesTheDeniedTransferOfAList(t *testing.T) {
	t.Parallel()
	c := newTxCentre(t)
	c.addVault()
	list := transferStep("a", "/account/bank", "/account/revenue", "1")
	list.Transfers = append(list.Transfers, transferStep("b", "/account/vault", "/account/revenue", "1").Transfers...)
	_, err := fsmtest.Do(c.clerk, fsm.Transact, c.transaction(list))
	if f, ok := errors.AsType[*fault.Fault](err); !ok || f.Details["position"] != "1" {
		t.Errorf("got %#v, want position 1", err)
	}
}
