package project_test

import (
	"fmt"
	"testing"
	"time"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestReplacedPayersAreBounded(t *testing.T) {
	t.Parallel()
	const limit = 400
	w := billed(t)
	w.until(2028, time.March, 10)
	march := time.Date(2028, time.March, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	payer := func(account string, start int64) *pb.SetPayerRequest {
		return &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{account}, Resources: []string{"/resource"}, StartUnixNanos: start}
	}
	for i := range limit + 1 {
		account := fmt.Sprint("/account/grant-", i)
		fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: "USD"})
		fsmtest.Must(w.Operator, project.SetPayer, payer(account, march))
	}
	_, err := fsmtest.Do(w.Operator, project.SetPayer, payer("/account/a", march))
	w.want("replace one more payer", err, fault.Exhausted)

	// Neither a payer that returns nor one that starts now needs more room.
	fsmtest.Must(w.Operator, project.SetPayer, payer("/account/grant-0", march))
	fsmtest.Must(w.Operator, project.SetPayer, payer("/account/b", 0))

	w.until(2029, time.May, 1)
	fsmtest.Must(w.Operator, project.SetPayer, payer("/account/a", march))
}
