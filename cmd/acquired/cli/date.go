package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

// The type of a flag decides which instant a date without a time stands for.

// instantOfDay returns the instant that a day stands for in a flag of some type.
func instantOfDay(t argtype.Type, day time.Time) time.Time {
	nextDay := day.AddDate(0, 0, 1)
	switch t {
	case argtype.InclusiveEnd:
		return nextDay
	case argtype.DueDate:
		return nextDay.Add(-time.Second)
	}
	return day
}

// ParseTimeFlag is ParseInstant for the value of a flag, in which a date means what the flag's type says.
func ParseTimeFlag(cmd *cobra.Command, name string, now time.Time) (int64, error) {
	flag := cmd.Flag(name)
	text := flag.Value.String()
	nanos, err := ParseInstant(name, text, now)
	if day, notDate := time.Parse(time.DateOnly, text); err == nil && notDate == nil {
		nanos = instantOfDay(argtype.OfFlag(flag), day).UnixNano()
	}
	return nanos, err
}

// checkCutoffs refuses a date that divides money, unless it is the first of a month. People mean either end of any
// other day.
func checkCutoffs(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		day, notDate := time.Parse(time.DateOnly, flag.Value.String())
		if notDate != nil || day.Day() == 1 || argtype.OfFlag(flag) != argtype.Cutoff {
			return
		}
		err = WithHint(Usage("--%s %s could mean the start or the end of that day", flag.Name, flag.Value),
			"to include that day, write --%[1]s %[2]s; to leave it out, --%[1]s %[3]s",
			flag.Name, day.AddDate(0, 0, 1).Format(time.RFC3339), day.Format(time.RFC3339))
	})
	return err
}

// dateMeaning describes the instant that a day stands for in a flag. It returns "" if the flag takes no date.
func dateMeaning(flag *pflag.Flag, day time.Time) string {
	t := argtype.OfFlag(flag)
	instant := instantOfDay(t, day).Format(time.RFC3339)
	switch t {
	case argtype.Time:
		return instant + ", the start of that day"
	case argtype.ExclusiveEnd, argtype.Cutoff:
		return instant + ", so that day is excluded"
	case argtype.InclusiveEnd, argtype.DueDate:
		return instant + ", so that day is included"
	case argtype.WholeDay:
		return "any time from " + instant + " until " + day.AddDate(0, 0, 1).Format(time.RFC3339)
	}
	return ""
}

func takesDate(flag *pflag.Flag) bool {
	return dateMeaning(flag, time.Time{}) != ""
}

const notedAnnotation = "acquired-date-noted"

// isBeginning reports whether a flag says when something begins. Everybody expects a date there to mean the start of that day.
func isBeginning(flag *pflag.Flag) bool {
	return argtype.OfFlag(flag) == argtype.Time && slices.Contains([]string{"start", "from", "since"}, flag.Name)
}

// noteDates prints, once and earliest first, the instant that each date without a time stands for, except for beginnings.
func noteDates(cmd *cobra.Command) {
	var flags []*pflag.Flag
	cmd.Flags().Visit(func(flag *pflag.Flag) { flags = append(flags, flag) })
	slices.SortStableFunc(flags, func(a, b *pflag.Flag) int { return strings.Compare(a.Value.String(), b.Value.String()) })
	for _, flag := range flags {
		day, err := time.Parse(time.DateOnly, flag.Value.String())
		_, isNoted := flag.Annotations[notedAnnotation]
		if err == nil && !isNoted && takesDate(flag) && !isBeginning(flag) {
			_ = cmd.Flags().SetAnnotation(flag.Name, notedAnnotation, nil) // the flag exists
			fmt.Fprintf(cmd.ErrOrStderr(), "note: --%s %s means %s\n", flag.Name, flag.Value, dateMeaning(flag, day))
		}
	}
}
