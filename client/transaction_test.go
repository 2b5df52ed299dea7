package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestTransactionDropsNoTokenOrRequestID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		n.serve(t, "n1:1", &service{transact: func(context.Context) (*pb.TransactResponse, error) {
			response, err := anypb.New(&pb.TransferResponse{})
			return &pb.TransactResponse{Responses: []*anypb.Any{response, response}, Repeated: true}, err
		}})
		c, err := newClient(n.config("n1:1"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		plain := t.Context()
		ada, order := WithToken(plain, "secret-ada"), WithRequestID(plain, "order")
		for name, test := range map[string]struct {
			step, commit         context.Context
			canCommit, canDryRun bool
		}{
			"same token":             {ada, WithToken(order, "secret-ada"), true, true},
			"same id":                {order, WithRequestID(ada, "order"), true, true},
			"only the commit":        {plain, WithRequestID(ada, "order"), true, true},
			"token of the step":      {ada, plain, false, false},
			"another token":          {ada, WithToken(plain, "secret-bo"), false, false},
			"empty token":            {WithToken(plain, ""), plain, false, false},
			"token in metadata":      {metadata.AppendToOutgoingContext(plain, "Authorization", "Bearer secret-ada"), plain, false, false},
			"id of the step":         {order, plain, false, true},
			"another id":             {order, WithRequestID(plain, "other"), false, true},
			"request id in metadata": {metadata.AppendToOutgoingContext(plain, headerRequestID, "order"), plain, false, true},
		} {
			tx := NewTransaction(c)
			tx.Ledger.Transfer(plain, &pb.TransferRequest{})
			tx.Ledger.Transfer(test.step, &pb.TransferRequest{})
			check := func(call string, err error, allowed bool) {
				f, _ := errors.AsType[*fault.Fault](err)
				refused := f != nil && f.Kind == fault.Invalid && f.Details["step"] == "1" && !strings.Contains(f.Message, "secret")
				if allowed && err != nil || !allowed && !refused || tx.Repeated() != allowed {
					t.Errorf("%s: %s returned %v, and Repeated %t; want it allowed: %t", name, call, err, tx.Repeated(), allowed)
				}
			}
			check("DryRun", tx.DryRun(test.commit), test.canDryRun)
			check("Commit", tx.Commit(test.commit), test.canCommit)
		}
	})
}
