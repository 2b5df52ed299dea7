package ledger

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Unlimited is the value of an overdraft that has no limit.
const Unlimited = "unlimited"

// AccountFolder is the prefix of every account's path.
const AccountFolder = "/account/"

// Command returns the "ledger" command, with its own verbs and those in more.
func Command(g *cli.Globals, more ...*cobra.Command) *cobra.Command {
	noun := cli.Noun("ledger", "Manage transfers, balances, holds (reservations) and receipts",
		transferCommand(g),
		opCommand(g),
		holdCommand(g),
		captureCommand(g),
		release.Command(g),
		extendCommand(g),
		refund.Command(g),
		exchangeCommand(g),
		chequeCommand(g),
		cli.Noun("receipt", "Issue, show and verify receipts for holds and invoice payments",
			issueReceipt.Command(g), showDocumentCommand(g, "receipt"), verifyDocumentCommand(g, "receipt")),
		documentCommand(g),
		documentsCommand(g),
		BalanceCommand(g),
		checkAsOf(rollUp.Command(g)),
		StatementCommand(g),
		lookupCommand(g),
		cli.Noun("period", "Close and list accounting periods", cli.Commands(g, periodVerbs)...),
		ledgerAuditCommand(g),
		verifyCommand(g),
	)
	noun.AddCommand(cli.Commands(g, verbs)...)
	noun.AddCommand(more...)
	return noun
}

// BalanceColumns are the amounts that the table of a balance shows.
const BalanceColumns = "debits_posted credits_posted debits_pending credits_pending balance available"

// HintAccount adds a hint to the error for an account that was not found. The error does not reveal whether the
// account is missing or hidden from the caller.
func HintAccount(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok || f.Kind != fault.NotFound || !strings.HasPrefix(f.Details["path"], AccountFolder) {
		return err
	}
	if f.Details["state"] == "gone" {
		return cli.WithHint(err, "acquired ledger statement %s", f.Details["path"])
	}
	return cli.WithHint(err, "it does not exist, or you may not View it; to create it: acquired account create %s --asset CODE", f.Details["path"])
}

// Balances reports whether an asset's debits equal its credits. Amounts are canonical, so they can be compared as
// strings.
func Balances(t *pb.AssetTotals) bool {
	return t.DebitsPosted == t.CreditsPosted && t.DebitsPending == t.CreditsPending
}

func printTrialBalance(w io.Writer, answer proto.Message) {
	cli.Row(w, "ASSET", "DEBITS POSTED", "CREDITS POSTED", "DEBITS PENDING", "CREDITS PENDING", "ACCOUNTS", "TRANSFERS", "BALANCES")
	for _, t := range answer.(*pb.TrialBalanceResponse).Assets {
		cli.Row(w, t.Asset, t.DebitsPosted, t.CreditsPosted, t.DebitsPending, t.CreditsPending,
			cli.Number(t.Accounts), cli.Number(t.Transfers), cli.YesNo(Balances(t)))
	}
}

// verifyTrialBalance returns an error if any asset's debits and credits differ.
func verifyTrialBalance(answer proto.Message) error {
	for _, t := range answer.(*pb.TrialBalanceResponse).Assets {
		if !Balances(t) {
			return fault.Conflict.New("%s does not balance: debits %s posted, %s pending; credits %s posted, %s pending",
				t.Asset, t.DebitsPosted, t.DebitsPending, t.CreditsPosted, t.CreditsPending)
		}
	}
	return nil
}
