package project

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// WarnOfOverdraft returns a warning if a paying account has no positive balance, and has an overdraft that is not
// available for reservations. Jobs and sales reserve their cost in advance, so such an account cannot pay for them.
func WarnOfOverdraft(ctx context.Context, c *client.Client, request, _ proto.Message) string {
	for _, path := range request.(*pb.SetPayerRequest).Accounts {
		account, err := c.Ledger.Account(ctx, &pb.AccountRequest{Path: path})
		if err != nil || account.HoldOverdraft || !isAboveZero(account.Overdraft) {
			continue
		}
		balance, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: path})
		if err == nil && !isAboveZero(balance.Balance) {
			return "jobs and sales cannot reserve the overdraft of " + path + ": to allow that, run acquired account set-limits " + path + " --hold-overdraft"
		}
	}
	return ""
}

// isAboveZero reports whether amount, which is a decimal or "unlimited", is greater than zero.
func isAboveZero(amount string) bool {
	return !strings.HasPrefix(amount, "-") && strings.Trim(amount, "0.") != ""
}
