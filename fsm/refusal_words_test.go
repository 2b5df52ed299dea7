package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// These refusals are made outside of Tx.Step, which chooses the words of all others.
func TestRefusalsOfTheMachineHaveTheWordsOfTheFormat(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint32]struct{ reusedID, repeat string }{
		8: {"was used for another request", "must change nothing, and this step would; step 0"},
		9: {"was already used for a different request", "must change nothing, but this step would make a change; step 0"},
	} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			c := &txCentre{Machine: fsmtest.New(t), t: t}
			fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
			c.Directory("/user")
			fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD"})
			for _, account := range []string{"/account/a", "/account/b"} {
				fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: "USD", Overdraft: "9"})
			}
			payment := transferStep("payment", "/account/a", "/account/b", "1")
			fsmtest.Must(c.Operator, ledger.Transfer, payment)
			wantRefusal := func(what string, sent *statev1.Command, says string) {
				t.Helper()
				sent.RequestId = "request"
				if err := c.Apply(sent)[0].Err; err == nil || !strings.Contains(err.Error(), says) {
					t.Errorf("%s: got %v, want %q", what, err, says)
				}
			}

			repeated := c.transaction(payment, createStep("/user/ada"))
			wantRefusal("a repeated transaction", fsmtest.Command(c.Operator, fsm.Transact, repeated), want.repeat)
			wantRefusal("its stored refusal", fsmtest.Command(c.Operator, fsm.Transact, repeated), want.repeat)
			wantRefusal("a reused request id", fsmtest.Command(c.Operator, acl.Change, createStep("/user/bo")), want.reusedID)

			var audited []string
			c.View(func(v *command.ReadView) {
				for line := range audit.Lines.All(v) {
					if line.Request == "request" {
						audited = append(audited, line.Message)
					}
				}
			})
			if len(audited) != 1 || !strings.Contains(audited[0], want.repeat) {
				t.Errorf("the audit log has %q, want one line with %q", audited, want.repeat)
			}
		})
	}
}
