package cli

import (
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

// Somebody who types "--tag a --tag b" means both, so dropping the first would act on the wrong things. Nobody can mean
// two quantities or two times. There the last value wins, so that a wrapper's default can be overridden.

const lastValueWinsAnnotation = "last-value-wins"

// LetLastValueWin lets any flag of a command override an earlier one of the same name, as those of sbatch do.
func LetLastValueWin(cmd *cobra.Command) {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[lastValueWinsAnnotation] = "true"
}

// RefuseRepeatedFlag rejects two different values for a flag that takes one name or text. cmd must have parsed args.
func RefuseRepeatedFlag(cmd *cobra.Command, args []string) error {
	if cmd.Annotations[lastValueWinsAnnotation] != "" {
		return nil
	}
	// A parsed flag has only its last value, so go through the arguments again. ParseAll sets no values.
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	flags.SetOutput(io.Discard)
	flags.AddFlagSet(cmd.Flags())

	var refusal error
	given := make(map[*pflag.Flag]string)
	_ = flags.ParseAll(args, func(flag *pflag.Flag, value string) error { // the first parse has reported any other error
		earlier, isRepeated := given[flag]
		given[flag] = value
		isGlobal := cmd.Root().PersistentFlags().Lookup(flag.Name) == flag
		if isRepeated && earlier != value && !isGlobal && takesOneText(flag) {
			refusal = Usage("--%s takes one value, but is given as both %q and %q", flag.Name, earlier, value)
		}
		return refusal
	})
	return HintHelp(cmd, refusal)
}

// takesOneText reports whether a flag holds a single name or text.
func takesOneText(flag *pflag.Flag) bool {
	if _, combinesValues := flag.Value.(*SelectorFlag); combinesValues {
		return false
	}
	switch argtype.OfFlag(flag) {
	case argtype.Amount, argtype.Price, argtype.Quantity, argtype.Month:
		return false
	}
	kind := flag.Value.Type()
	return (kind == "string" || kind == "name") && !takesDate(flag)
}
