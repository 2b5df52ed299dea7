package request_test

import (
	"encoding/hex"
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestFormat2Replays does what format 3 refuses. The hashes are those of the format 2 release.
func TestFormat2Replays(t *testing.T) {
	t.Parallel()
	w := newWorldAt(t, 2)
	ids := []string{w.pay("a"), w.pay("b"), w.pay("c"), w.pay("d"), w.ask(w.clerk, &pb.AnswerLoginRequest{Code: "X"})}
	w.want("approve without funds", approve(w.boss, ids[0]), fault.Insufficient, "")
	w.want("deny by a stranger", deny(w.stranger, ids[1]), fault.NotFound, "")
	w.want("deny", deny(w.boss, ids[1]), "", "")
	fsmtest.Must(w.clerk, request.Withdraw, &pb.WithdrawRequestRequest{Id: ids[2]})
	w.fund("7.00")
	fsmtest.Must(w.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/clerk"})
	w.want("approve for a revoked asker", approve(w.boss, ids[0]), "", "")
	w.Clause("/data", command.Write, "/role/boss")
	w.Leaf("/data/results/run")
	w.Annotate("/data/results", twoPeople())
	fsmtest.Must(w.boss, acl.Change, changes(removeTree("/data/results")))
	for range 2 { // they expire, and are then forgotten
		w.Wait(89 * 24 * 3600 * 1e9)
		w.want("approve late", approve(w.stranger, ids[3]), fault.NotFound, "")
	}
	w.View(func(v *command.ReadView) {
		head, _ := audit.Heads.Get(v, audit.TheHead)
		const want = "647b90d0e8664b60d70d0900ce17e19190f45d707fd59a829243752e792dd7a9 0efaa37b4d8e03280e14531e01515663050d536ab307d910c86e5878b32abc83"
		if got := w.Hash().String() + " " + hex.EncodeToString([]byte(head.Hash)); got != want {
			t.Errorf("got the state and audit hashes %s, want %s", got, want)
		}
	})
}

func TestRequestsSurviveTheUpgrade(t *testing.T) {
	t.Parallel()
	w := newWorldAt(t, 2)
	w.fund("20.00")
	first, second, third := w.pay("a"), w.pay("b"), w.pay("c")
	w.Upgrade()
	w.want("approve", approve(w.boss, first), "", "")
	w.want("deny", deny(w.boss, second), "", "")
	fsmtest.Must(w.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/clerk"})
	w.want("approve for a revoked asker", approve(w.boss, third), fault.Conflict, "revoked")
}
