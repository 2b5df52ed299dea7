package ledger

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

func chequeCommand(g *cli.Globals) *cobra.Command {
	return cli.Noun("cheque", "Write, cash and cancel cheques",
		chequeWriteCommand(g),
		chequeCashCommand(g),
		cancelCheque.Command(g),
		showDocumentCommand(g, "cheque"),
	)
}

func chequeWriteCommand(g *cli.Globals) *cobra.Command {
	cheque := &pb.WriteCheque{}
	cmd := StepVerb{Field: "write_cheque", Noun: "cheque", IsSigned: true, Verb: cli.Verb{
		Use:   "write ACCOUNT RECIPIENT CEILING --resource TEXT",
		Short: "Write a cheque that lets a principal draw on an account",
		Long: `write creates a cheque that lets the principal RECIPIENT draw up to CEILING in total from ACCOUNT, for
the given resource. A cheque reserves nothing: it bounces if ACCOUNT has insufficient funds, or if you
no longer have Spend on it. The recipient can turn each use into a hold, which counts towards the
account's limit of 10000 open holds.`,
		Example: `  acquired ledger cheque write /account/physics/alice /workload/scheduler 100.00 \
    --resource "run of job 7" --for 36h --save cheque.note`,
		Flags: map[string]string{
			"resource":    "what the cheque is for, 1 to 256 bytes; the recipient must name the same",
			"description": DescriptionHelp,
		},

		ArgTypes:  argtype.Args{argtype.Account, argtype.Path, argtype.Amount},
		FlagTypes: argtype.Flags{"resource": argtype.Text},
	}}.WithStep(g, &pb.Step{Step: &pb.Step_WriteCheque{WriteCheque: cheque}})
	cmd.Flags().Uint32Var(&cheque.Uses, "uses", 1, "how many times it can be cashed, 1 to 1000000")
	var expiry expiryFlags
	expiry.register(cmd.Flags(), "7d")
	cli.Check(cmd, func(*cobra.Command, []string) (err error) {
		if cheque.Uses == 0 {
			return cli.Usage("--uses must be from 1 to 1000000, not 0")
		}
		cheque.ExpiresUnixNanos, cheque.LifetimeSeconds, err = expiry.parse(time.Now())
		return err
	})
	cli.Check(cmd, func(cmd *cobra.Command, args []string) (err error) {
		args[1], err = g.FindPerson(cmd.Context(), args[1])
		return err
	})
	return cmd
}

func chequeCashCommand(g *cli.Globals) *cobra.Command {
	var flags stepFlags
	var source NoteFlags
	var lifetime string
	cash := &pb.CashCheque{}
	cmd := cli.Verb{
		Use:   "cash FILE TO AMOUNT",
		Args:  "cheque credit amount",
		Short: "Cash a cheque, or reserve an amount of it",
		Long: `cash draws on the cheque in FILE, as saved by its writer; "-" is standard input. Only the recipient can
cash it. --key verifies the signature first. With --hash and --resource, FILE is the cheque's id instead.`,
		Example: `  acquired ledger cheque cash cheque.note /account/centre 80.00 --key keys
  acquired ledger cheque cash cheque.note /account/centre 80.00 --hold --for 2h --id job-7`,
		Flags: map[string]string{
			"resource":    "with --hash: what the cheque is for (default: taken from FILE)",
			"hold":        "reserve the amount instead of moving it",
			"description": DescriptionHelp,
		},

		ArgTypes:  argtype.Args{argtype.Text, argtype.Account, argtype.Amount},
		FlagTypes: argtype.Flags{"resource": argtype.Text},
	}.Fill(cash.ProtoReflect(), func(cmd *cobra.Command) (err error) {
		if lifetime != "" && !cash.Hold {
			return cli.Usage("--for requires --hold")
		}
		if lifetime != "" {
			if cash.LifetimeSeconds, err = parseSeconds("for", lifetime); err != nil {
				return err
			}
		}
		if (source.hash == "") != (cash.Resource == "") {
			return cli.Usage("--hash and --resource must be given together, in place of FILE")
		}
		cheque, err := source.Document(cmd, "cheque", cash.Cheque)
		if err != nil {
			return err
		}
		cash.Id = flags.ResolveID()
		cash.Cheque, cash.Hash = cheque.ID, cheque.Hash
		cash.Resource = cmp.Or(cash.Resource, cheque.Value("resource"))
		return flags.runStep(g, cmd, &pb.Step{Step: &pb.Step_CashCheque{CashCheque: cash}})
	})
	flags.register(cmd.Flags(), "resulting transfer or hold")
	source.Register(cmd.Flags())
	cmd.Flags().StringVar(&lifetime, "for", "", "with --hold: the hold's lifetime, such as 90m, 36h or 7d; it expires no later than the cheque (default: 7d)")
	argtype.DeclareFlag(cmd.Flags(), "for", argtype.Quantity)
	return cmd
}
