package invoice

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// invoicePayment holds the arguments and flags of "invoice pay".
type invoicePayment struct {
	step  *pb.PayInvoice
	flags ledger.DocumentFlags
	note  ledger.NoteFlags
}

// PayCommand returns "invoice pay".
func PayCommand(g *cli.Globals) *cobra.Command {
	p := &invoicePayment{step: &pb.PayInvoice{}}
	cmd := cli.Verb{
		Use:      "pay INVOICE [FROM] [AMOUNT]",
		Args:     "invoice debit amount",
		Short:    "Pay an invoice, or a part of it",
		Everyday: true,
		Long: `pay pays AMOUNT, or all that is open. INVOICE is a FILE saved by the issuer ("-" is standard input),
or else an id from "invoice list". --key verifies a file's signature first.

It requires Spend on FROM. You can omit FROM if the invoice is addressed to your personal account
(open-account --for), or to you and you have exactly one in its asset.

--save writes the signed receipt. "acquired ledger receipt show" prints it later, given the payment's id.`,
		Example: `  acquired invoice pay invoice-7 --save receipt.note
  acquired invoice pay invoice.note /account/physics 50.00 --key keys`,
		Flags: map[string]string{"effective": ledger.EffectiveHelp, "description": ledger.DescriptionHelp},

		ArgTypes:  argtype.Args{argtype.TransferID, argtype.AccountOrAmount, argtype.Amount},
		FlagTypes: argtype.Flags{"effective": argtype.Time},
	}.Fill(p.step.ProtoReflect(), func(cmd *cobra.Command) error { return p.run(g, cmd) })
	p.flags.Register(cmd.Flags(), "payment")
	p.note.Register(cmd.Flags())
	return cmd
}

// run finds the invoice and the paying account, and makes the payment.
func (p *invoicePayment) run(g *cli.Globals, cmd *cobra.Command) (err error) {
	// If the second and last argument is a number, it is AMOUNT and FROM was omitted.
	if p.step.Amount == "" && strings.Trim(p.step.Debit, "0123456789.,") == "" {
		p.step.Debit, p.step.Amount = "", p.step.Debit
	}
	var invoice *client.Document
	byID := p.isByID()
	if byID {
		invoice, err = fetchInvoice(cmd.Context(), g, p.step.Invoice)
	} else {
		invoice, err = p.note.Document(cmd, "invoice", p.step.Invoice)
	}
	if err != nil {
		return err
	}
	if p.step.Debit == "" {
		if p.step.Debit, err = p.defaultAccount(cmd.Context(), g, invoice); err != nil {
			return err
		}
	}
	p.step.Id = p.flags.ResolveID()
	p.step.Invoice, p.step.Hash = invoice.ID, invoice.Hash
	err = p.flags.Run(g, cmd, &pb.Step{Step: &pb.Step_PayInvoice{PayInvoice: p.step}})
	if err == nil && byID && !p.flags.Saves() && g.Output == cli.FormatTable {
		fmt.Fprintln(cmd.OutOrStdout(), "For the receipt: acquired ledger receipt show", p.step.Id)
	}
	return err
}

// isByID reports whether INVOICE is an id to look up in the cluster, rather than a file or an id with --hash.
func (p *invoicePayment) isByID() bool {
	if p.step.Invoice == "-" || p.note.AreSet() {
		return false
	}
	info, err := os.Stat(p.step.Invoice)
	return err != nil || info.IsDir()
}

func fetchInvoice(ctx context.Context, g *cli.Globals, id string) (*client.Document, error) {
	c, err := g.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	found, err := ledger.FetchDocument(ctx, c, "invoice", id)
	if errors.Is(err, fault.NotFound) {
		return nil, cli.WithHint(cli.Usage("%q is neither a file nor the id of one of your invoices", id), "acquired invoice list\n      %s", cli.BillsAdvice)
	}
	if err != nil {
		return nil, err
	}
	return client.ParseDocument(found.Text)
}

// defaultAccount returns the account to pay from if FROM is omitted: the caller's personal account, provided that
// the invoice is addressed to that account or to the caller.
func (p *invoicePayment) defaultAccount(ctx context.Context, g *cli.Globals, invoice *client.Document) (string, error) {
	payer, asset := invoice.Value("payer"), invoice.Value("asset")
	if asset == "" {
		return "", cli.Usage("--hash requires FROM, the account that pays")
	}
	mine, err := findCallerAccounts(ctx, g, asset)
	if err != nil {
		return "", err
	}
	switch {
	case slices.Contains(mine.personal, payer):
		return payer, nil
	case payer != mine.principal:
		err = cli.Usage("FROM, the paying account, is required: the invoice is not addressed to you or to your personal account")
	case len(mine.personal) == 1:
		return mine.personal[0], nil
	default:
		err = cli.Usage("FROM, the paying account, is required: you own %s in %s", cli.Count(len(mine.personal), "personal account"), cli.Printable(asset))
	}
	suggestion := "FROM"
	if slices.Contains(mine.readable, payer) {
		suggestion = payer
	} else if len(mine.readable) == 1 {
		suggestion = mine.readable[0]
	}
	arguments := strings.TrimSpace(p.step.Invoice + " " + suggestion + " " + p.step.Amount)
	return "", cli.WithHint(err, `choose one from "account list": acquired invoice pay %s`, arguments)
}
