package ledger

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

func exchangeCommand(g *cli.Globals) *cobra.Command {
	exchange := &pb.Exchange{}
	cmd := StepVerb{Field: "exchange", Noun: "exchange", IsSigned: true, Verb: cli.Verb{
		Use:   "exchange FROM TO AMOUNT --rate N/D --broker-takes ACCOUNT --broker-gives ACCOUNT",
		Args:  "debit credit amount",
		Short: "Exchange an amount of one asset for another asset",
		Long: `exchange moves AMOUNT from FROM to one of a broker's accounts, and the equivalent in another asset from
a second broker account to TO. TO receives N units for every D units, rounded down; the broker keeps the
remainder. It requires Spend on FROM and on the broker account that pays TO.`,
		Example: `  acquired ledger exchange /account/alice/usd /account/alice/eur 100.00 --rate 91/100 \
    --broker-takes /account/broker/usd --broker-gives /account/broker/eur`,
		Flags: map[string]string{
			"broker-takes=broker_credit": "account of the broker that gets AMOUNT",
			"broker-gives=broker_debit":  "account of the broker that pays TO",
			"effective":                  EffectiveHelp,
			"description":                DescriptionHelp,
		},

		ArgTypes:  argtype.Args{argtype.Account, argtype.Account, argtype.Amount},
		FlagTypes: argtype.Flags{"broker-gives": argtype.Account, "broker-takes": argtype.Account, "effective": argtype.Time},
	}}.WithStep(g, &pb.Step{Step: &pb.Step_Exchange{Exchange: exchange}})
	rate := cmd.Flags().String("rate", "", "N/D: TO gets N units for each D units that FROM pays; whole numbers from 1")
	argtype.DeclareFlag(cmd.Flags(), "rate", argtype.Quantity)
	cli.Check(cmd, func(*cobra.Command, []string) (err error) {
		exchange.RateNumerator, exchange.RateDenominator, err = parseRate(*rate)
		return err
	})
	return cmd
}

func parseRate(s string) (numerator, denominator uint64, err error) {
	numeratorText, denominatorText, _ := strings.Cut(s, "/")
	numerator, numeratorErr := strconv.ParseUint(numeratorText, 10, 64)
	denominator, denominatorErr := strconv.ParseUint(denominatorText, 10, 64)
	if numeratorErr != nil || denominatorErr != nil || numerator == 0 || denominator == 0 {
		return 0, 0, cli.Usage("--rate %q must be a fraction of positive whole numbers, such as 91/100", s)
	}
	return numerator, denominator, nil
}
