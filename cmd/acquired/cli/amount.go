package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// groupDigits is the number of digits after a thousands separator.
const groupDigits = 3

var otherSeparator = argtype.LazyRegexp(`\d[^\d.,\pL]\d`)

// mixesSeparators reports whether a number is like "1 234,567", whose comma does not separate thousands.
func mixesSeparators(text string) bool {
	return strings.Contains(text, ",") && otherSeparator().MatchString(text)
}

// mayHaveDecimalComma reports whether a number is like "1,500", which is 1.5 in many countries.
func mayHaveDecimalComma(text string) bool {
	return strings.Count(text, ",") == 1 && !strings.Contains(text, ".")
}

// plainAmountIn removes thousands separators and the asset's code from an amount. It returns the text unchanged if
// it is ambiguous or names another asset.
func plainAmountIn(asset *pb.AssetResponse, text string) string {
	number, err := unit.ParseAmount(text, asset.Code)
	isAmbiguous := asset.Scale >= groupDigits && mayHaveDecimalComma(text)
	if err != nil || isAmbiguous || mixesSeparators(text) {
		return text
	}
	return number
}

// plainAmount is plainAmountIn for a price, and for an amount whose asset is unknown.
func plainAmount(text string) string {
	return plainAmountIn(&pb.AssetResponse{Scale: groupDigits}, text)
}

func plainInteger(text string) string { return plainAmountIn(&pb.AssetResponse{}, text) }

// inPair returns a function that applies rewrite to the amount in NAME=AMOUNT.
func inPair(rewrite func(string) string) func(string) string {
	return func(text string) string {
		start := strings.LastIndexByte(text, '=') + 1
		return text[:start] + rewrite(text[start:])
	}
}

// rewriteAmounts replaces each amount in a command's arguments and flags, except prices.
func rewriteAmounts(cmd *cobra.Command, args []string, rewrite func(string) string) {
	if at := amountPosition(cmd, args); at >= 0 {
		args[at] = rewrite(args[at])
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		// String flags accept any text.
		if list, ok := flag.Value.(rewrittenList); ok {
			_ = list.Replace(Described(list.GetSlice(), inPair(rewrite)))
		} else if isAmountFlag(flag) && !isPriceFlag(flag) {
			_ = flag.Value.Set(rewrite(flag.Value.String()))
		}
	})
}

func isPriceFlag(flag *pflag.Flag) bool {
	return argtype.OfFlag(flag) == argtype.Price
}

// amountsOf returns the amounts in a command's arguments and flags, except prices.
func amountsOf(cmd *cobra.Command, args []string) (amounts []string) {
	rewriteAmounts(cmd, args, func(text string) string {
		amounts = append(amounts, text)
		return text
	})
	return amounts
}

// needsAsset reports whether an amount has separators or a unit, which can only be interpreted for a known asset.
func needsAsset(text string) bool {
	number, _, err := unit.SplitAmount(text)
	return err == nil && number != text
}

// resolveAmounts rewrites the amounts whose meaning depends on their asset, such as "1,500" and "5 SU". It
// connects only if there is such an amount. If it cannot determine the asset, it leaves the amounts for the
// command to reject.
func (g *Globals) resolveAmounts(cmd *cobra.Command, args []string) error {
	if !slices.ContainsFunc(amountsOf(cmd, args), needsAsset) {
		return nil
	}
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	asset, err := findAsset(c, cmd, args)
	if errors.Is(err, fault.Unavailable) {
		return HintRead(err)
	}
	if err == nil && asset != nil {
		rewriteAmounts(cmd, args, func(text string) string { return plainAmountIn(asset, text) })
	}
	return nil
}

var (
	decoratedNumber = argtype.LazyRegexp(`^\d[\d.]*[^\d.]`)
	groupedByPoints = argtype.LazyRegexp(`^[1-9]\d{0,2}(\.\d{3})+$`)
)

// hintAmount adds a hint on number syntax when a command is rejected and one of its amounts is not a plain number.
func hintAmount(cmd *cobra.Command, args []string, err error) error {
	if !errors.Is(err, fault.Invalid) {
		return err
	}
	amounts := amountsOf(cmd, args)
	if slices.ContainsFunc(amounts, groupedByPoints().MatchString) {
		return WithHint(err, "a point is read as a decimal point: write thousands without a separator, such as 250000")
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if isPriceFlag(flag) && !strings.Contains(flag.Value.String(), " per ") {
			amounts = append(amounts, flag.Value.String())
		}
	})
	if slices.ContainsFunc(amounts, decoratedNumber().MatchString) {
		return WithHint(err, "write a plain number such as 1500 or 1.5, without a comma or a unit")
	}
	return err
}
