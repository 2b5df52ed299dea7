//go:build !quick

package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// TestGuessesInABatch: each guess of the code of a login counts, also in a batch.
func TestGuessesInABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := servertest.Start(t, servertest.Options{Nodes: 1}).Dial()
		body, err := proto.Marshal(&pb.AnswerLoginRequest{Code: "BBBB-BBBB"})
		if err != nil {
			t.Fatal(err)
		}
		req, res := &pb.BatchRequest{}, &pb.BatchResponse{}
		for i := range 6 {
			req.Calls = append(req.Calls, &pb.BatchCall{Command: identity.AnswerLogin.Name, RequestId: fmt.Sprint("guess", i), Body: body})
		}
		if err := c.Invoke(t.Context(), pb.Batch_Execute_FullMethodName, req, res); err != nil {
			t.Fatal(err)
		}
		for i, want := range []string{"no pending login", "no pending login", "no pending login", "no pending login", "no pending login", "wait a minute"} {
			if got := res.Answers[i].Fault.GetMessage(); !strings.Contains(got, want) {
				t.Errorf("guess %d: %q, want %q", i, got, want)
			}
		}
	})
}

// TestRightCodesInABatch: right codes do not count as guesses, however many there are.
func TestRightCodesInABatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		c := cluster.Dial()
		req, res := &pb.BatchRequest{}, &pb.BatchResponse{}
		for i := range 12 {
			asked, err := c.Identity.AskLogin(t.Context(), &pb.AskLoginRequest{Label: "laptop"})
			if err != nil {
				t.Fatal(err)
			}
			body, err := proto.Marshal(&pb.AnswerLoginRequest{Code: asked.Code, Deny: true})
			if err != nil {
				t.Fatal(err)
			}
			req.Calls = append(req.Calls, &pb.BatchCall{Command: identity.AnswerLogin.Name, RequestId: fmt.Sprint("answer", i), Body: body})
		}
		if err := c.Invoke(t.Context(), pb.Batch_Execute_FullMethodName, req, res); err != nil {
			t.Fatal(err)
		}
		for i, answer := range res.Answers {
			if answer.Fault != nil {
				t.Errorf("right code %d: %v", i, answer.Fault)
			}
		}
	})
}
