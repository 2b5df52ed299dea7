package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/internal/datehelp"
	"acquired/fsm/unit"
	"acquired/proto/fault"
)

// Numbers and dates can be typed as the console prints them. They are rewritten to their plain form before a
// command sees them. Any other text is left as it is, for the command or the cluster to judge.

var (
	// amountWords stand for an amount in a usage line.
	amountWords = strings.Fields("AMOUNT CEILING")
	// amountFlags are the string flags that take an amount.
	amountFlags = strings.Fields("add amount ceiling daily-limit max-cost max-price most overdraft price reduce")
)

// acceptPrintedValues applies the rules for numbers and dates to a command and those below it.
func (g *Globals) acceptPrintedValues(cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		g.acceptPrintedValues(below)
	}
	check, run := cmd.PreRunE, cmd.RunE
	if run == nil {
		return
	}
	cmd.Flags().VisitAll(addRewriting)
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if at := amountPosition(cmd, args); at >= 0 {
			args[at] = plainNumber(args[at])
		}
		if check == nil {
			return nil
		}
		return check(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if _, isUsage := errors.AsType[*UsageError](err); !isUsage && g.Output == FormatTable {
			noteDates(cmd)
		}
		return hintAmount(cmd, args, err)
	}
}

// rewrittenValue is the value of a flag whose text is rewritten before it is parsed.
type rewrittenValue struct {
	pflag.Value
	rewrite func(string) string
}

func (v rewrittenValue) Set(text string) error { return v.Value.Set(v.rewrite(text)) }

// rewrittenList is a rewrittenValue that may be repeated.
type rewrittenList struct {
	rewrittenValue
	pflag.SliceValue
}

func addRewriting(flag *pflag.Flag) {
	kind := flag.Value.Type()
	list, isList := flag.Value.(pflag.SliceValue)
	switch {
	case isList && strings.Contains(flag.Usage, "=AMOUNT"):
		flag.Value = rewrittenList{rewrittenValue{flag.Value, plainPair}, list}
	case isList:
	case isAmountFlag(flag), strings.HasPrefix(kind, "int"), strings.HasPrefix(kind, "uint"):
		flag.Value = rewrittenValue{flag.Value, plainNumber}
	case datehelp.TakesDate(flag.Usage):
		flag.Value = rewrittenValue{flag.Value, plainDate}
	case flag.Name == "month", strings.HasPrefix(flag.Usage, "the last month"):
		flag.Value = rewrittenValue{flag.Value, plainMonth}
	}
}

func isAmountFlag(flag *pflag.Flag) bool {
	return flag.Value.Type() == "string" && slices.Contains(amountFlags, flag.Name)
}

// amountPosition returns which argument is an amount, or -1.
func amountPosition(cmd *cobra.Command, args []string) int {
	at := slices.IndexFunc(arguments(cmd.Use), func(word string) bool { return slices.Contains(amountWords, word) })
	if at < len(args) {
		return at
	}
	if at == len(args) && strings.Contains(cmd.Use, "] [AMOUNT]") {
		return at - 1 // the optional argument before it may have been left out
	}
	return -1
}

// plainNumber removes the separators of thousands. It never drops an asset or a unit, which may be the wrong one.
func plainNumber(text string) string {
	number, asset, err := unit.SplitAmount(text)
	if err != nil || asset != "" {
		return text
	}
	return number
}

// plainPair is plainNumber for NAME=AMOUNT.
func plainPair(text string) string {
	start := strings.LastIndexByte(text, '=') + 1
	return text[:start] + plainNumber(text[start:])
}

// hintAmount adds how to write an amount to the refusal of a command whose amount is not a plain number.
func hintAmount(cmd *cobra.Command, args []string, err error) error {
	if !errors.Is(err, fault.Invalid) {
		return err
	}
	var amounts []string
	if at := amountPosition(cmd, args); at >= 0 {
		amounts = append(amounts, args[at])
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if isAmountFlag(flag) {
			amounts = append(amounts, flag.Value.String())
		}
	})
	for _, text := range amounts {
		startsWithDigit := strings.IndexAny(text, "0123456789") == 0
		isPlain := strings.Trim(text, "0123456789.") == ""
		if startsWithDigit && !isPlain && !strings.Contains(text, " per ") {
			return WithHint(err, "write an amount as 250,000 or 12.50, without a unit: a comma separates only thousands")
		}
	}
	return err
}

func plainDate(text string) string {
	text = reformatTime(text, time.DateOnly, "2 Jan 2006", "2 January 2006")
	return reformatTime(text, time.RFC3339, "2 Jan 2006, 15:04 UTC", "2006-01-02 15:04 UTC", "2006-01-02 15:04:05 UTC")
}

func plainMonth(text string) string { return reformatTime(text, "2006-01", "Jan 2006", "January 2006") }

// reformatTime returns a time in the plain layout if it has one of the printed ones.
func reformatTime(text, plain string, printed ...string) string {
	for _, layout := range printed {
		if at, err := time.Parse(layout, text); err == nil {
			return at.Format(plain)
		}
	}
	return text
}

const notedAnnotation = "acquired-date-noted"

// noteDates prints, once, the instant that each date without a time stands for, because flags differ in that.
func noteDates(cmd *cobra.Command) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		day, err := time.Parse(time.DateOnly, flag.Value.String())
		_, isNoted := flag.Annotations[notedAnnotation]
		if err == nil && !isNoted && datehelp.TakesDate(flag.Usage) {
			_ = cmd.Flags().SetAnnotation(flag.Name, notedAnnotation, nil) // the flag exists
			fmt.Fprintf(cmd.ErrOrStderr(), "note: --%s %s means %s\n", flag.Name, flag.Value, datehelp.Meaning(flag.Usage, day))
		}
	})
}
