package ledger

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// stepSentences has a template for cli.Expand for each step that has a verb. {amount} comes from
// the result, which has it at the asset's scale.
var stepSentences = map[string]string{
	"hold":           "Placed hold {id} for {amount} from {debit} to {credit}",
	"capture":        "Captured {amount} from hold {hold} (id {id})",
	"release":        "Released {amount} from hold {hold} (id {id})",
	"extend":         "Extended hold {hold}[ by {amount}][ until {expires}] (id {id})",
	"refund":         "Refunded {amount} of {of} (id {id})",
	"exchange":       "Exchanged money from {debit} for {amount} in {credit} at {rate_numerator}/{rate_denominator} (id {id})",
	"write_cheque":   "Wrote cheque {id} on {account} to {recipient}",
	"cash_cheque":    "Cashed {amount} of cheque {cheque} for {credit} (id {id})",
	"cancel_cheque":  "Cancelled cheque {cheque} (id {id})",
	"issue_invoice":  "Issued invoice {id}[ for {amount}]",
	"pay_invoice":    "Paid {amount} of invoice {invoice} from {debit} (id {id})",
	"credit_invoice": "Credited {amount} to invoice {invoice} (id {id})",
	"void_invoice":   "Voided invoice {invoice} (id {id})",
	"issue_receipt":  "Issued receipt {id} for hold {hold}",
}

// stepSentence describes a completed step.
func stepSentence(step *pb.Step, result *pb.StepResult) string {
	message := step.ProtoReflect()
	field := message.WhichOneof(message.Descriptor().Oneofs().ByName("step"))
	template := stepSentences[string(field.Name())]
	if step.GetCashCheque().GetHold() {
		template = "Placed hold {id} for {amount} from cheque {cheque} to {credit}"
	}
	return cli.Expand(template, result.ProtoReflect(), message.Get(field).Message())
}

// printOutcome prints the sentence that describes a write, with a note if the write had already been applied.
func printOutcome(w io.Writer, sentence string, existing bool) {
	fmt.Fprintln(w, sentence)
	if existing {
		fmt.Fprintln(w, "This was already done under the same id, so nothing changed.")
	}
}

// transferSentence describes a single completed transfer.
func transferSentence(ctx context.Context, c *client.Client, t *pb.Transfer, answer *pb.TransferResponse) string {
	amount, to := t.Amount, t.Credit
	if len(answer.Moved) > 0 {
		amount = answer.Moved[0].Amount
	}
	if len(t.Shares) > 0 {
		to = strings.Join(cli.Described(t.Shares, (*pb.Share).GetCredit), ", ")
	}
	from := strings.Join(append([]string{t.Debit}, t.ThenDebit...), ", then ")
	return fmt.Sprintf("Transferred %s from %s to %s (id %s)", withAsset(ctx, c, amount, t.Debit), from, to, t.Id)
}

// withAsset returns an amount at the scale of an account's asset, with its code: "5.00 USD". It
// returns the amount as it is if the account cannot be read, because the write still succeeded.
func withAsset(ctx context.Context, c *client.Client, amount, account string) string {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), 10*time.Second)
	defer cancel()
	balance, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: account})
	if err != nil {
		return amount
	}
	_, scaleDigits, _ := strings.Cut(balance.Balance, ".")
	whole, fraction, _ := strings.Cut(amount, ".")
	fraction += strings.Repeat("0", max(len(scaleDigits)-len(fraction), 0))
	return strings.TrimSuffix(whole+"."+fraction, ".") + " " + balance.Asset
}
