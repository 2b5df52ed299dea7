package billing_test

import (
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The node that accepted a key may have had an older state.
func TestReserveChecksTheKeyAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t, "0.01")
	fsmtest.Must(s.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(s.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	fsmtest.Must(s.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/other"})
	withKeyFor := func(resource string) *statev1.Caller {
		key := fsmtest.Must(s.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: bo, Resource: resource, Project: physics})
		return &statev1.Caller{Principal: bo, Method: command.ByAccessKey, Key: key.Id}
	}
	order := func(user *statev1.Caller) *statev1.ReserveSale {
		return &statev1.ReserveSale{User: user, Resource: llm, AtMost: tokens(1)}
	}
	holder := withKeyFor(llm)
	fsmtest.Must(s.cloud, billing.Reserve, order(holder))

	fsmtest.Must(s.Operator, identity.RemoveAccessKey, &pb.RemoveAccessKeyRequest{Principal: bo, Id: holder.Key})
	for _, user := range []*statev1.Caller{holder, withKeyFor("/resource/other"), {Principal: string(command.System)}, nil} {
		_, err := fsmtest.Do(s.cloud, billing.Reserve, order(user))
		wantRefusal(t, err, fault.Denied, "the user's credential")
	}
}
