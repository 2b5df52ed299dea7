package ledger

import (
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

// expiryFlags are --for and --expires, the two ways to set an expiry.
type expiryFlags struct{ lifetime, expires string }

func (e *expiryFlags) register(flags *pflag.FlagSet, defaultLifetime string) {
	flags.StringVar(&e.lifetime, "for", "", "how long it lasts, at most ten years: 90m, 36h or 7d, in whole seconds (default: "+defaultLifetime+")")
	argtype.DeclareFlag(flags, "for", argtype.Quantity)
	flags.StringVar(&e.expires, "expires", "", "when it expires, instead of --for: "+cli.WrittenInstantForm+argtype.EndHelp)
	argtype.DeclareFlag(flags, "expires", argtype.ExclusiveEnd)
}

// parse returns either an expiry in Unix nanoseconds or a lifetime in seconds. Both are 0 if neither flag is set.
func (e *expiryFlags) parse(now time.Time) (expires int64, seconds uint64, err error) {
	if e.lifetime != "" && e.expires != "" {
		return 0, 0, cli.Usage("--for cannot be combined with --expires")
	}
	if e.lifetime != "" {
		seconds, err = parseSeconds("for", e.lifetime)
		return 0, seconds, err
	}
	expires, err = cli.ParseInstant("expires", e.expires, now)
	return expires, 0, err
}

// parseSeconds parses the value of a duration flag, which must be a positive number of whole seconds.
func parseSeconds(name, s string) (uint64, error) {
	d, err := cli.ParseDays(s)
	if err != nil || d < time.Second || d%time.Second != 0 {
		return 0, cli.Usage("--%s %q must be a duration in whole seconds, such as 90m, 36h or 7d", name, s)
	}
	return uint64(d / time.Second), nil
}

// EffectiveHelp is the help of --effective.
const EffectiveHelp = "back-date the entry to this time, which must be in an open period: " + cli.WrittenInstantForm + argtype.InstantHelp + ". For the exact time of a transfer, see its JSON (default: now)"

// asOfFlags are the flags that select a balance at a past time.
var asOfFlags = map[string]string{
	"at":        "as it was at this time: " + cli.InstantForm + argtype.CutoffHelp + " (default: now)",
	"effective": "--at is an effective time, so that later back-dated entries count (default: a log time)",
}

// checkAsOf makes a command with asOfFlags reject --effective without --at.
func checkAsOf(cmd *cobra.Command) *cobra.Command {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if cmd.Flag("effective").Value.String() == "true" && !cmd.Flags().Changed("at") {
			return cli.Usage("--effective requires --at")
		}
		return nil
	})
	return cmd
}

const (
	fromHelp  = "only from this time on: " + cli.InstantForm + argtype.StartHelp + " (default: the beginning)"
	untilHelp = "only before this time" + argtype.EndHelp + " (default: the end)"
)

// checkRange makes a command reject an --until that is not after --from.
func checkRange(cmd *cobra.Command) {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		now := time.Now()
		fromText := cmd.Flag("from").Value.String()
		untilText := cmd.Flag("until").Value.String()
		from, err := cli.ParseInstant("from", fromText, now)
		if err != nil {
			return err
		}
		until, err := cli.ParseInstant("until", untilText, now)
		if err == nil && from != 0 && until != 0 && until <= from {
			err = cli.Usage("--until %s must be after --from %s", untilText, fromText)
		}
		return err
	})
}
