package argtype

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// OfArgs returns the types of a command's arguments.
func OfArgs(cmd *cobra.Command) Args {
	var types Args
	for name := range strings.FieldsSeq(cmd.Annotations[annotation]) {
		types = append(types, Type(name))
	}
	return types
}

// IsDeclared reports whether a flag was given a type, which may be Text.
func IsDeclared(flag *pflag.Flag) bool { return flag.Annotations[annotation] != nil }

// OfFlag returns the type of a flag.
func OfFlag(flag *pflag.Flag) Type {
	if !IsDeclared(flag) {
		return Text
	}
	return Type(flag.Annotations[annotation][0])
}

// HasKeyedAmounts reports whether the values of a flag may end in =AMOUNT.
func HasKeyedAmounts(flag *pflag.Flag) bool {
	t := OfFlag(flag)
	return t == KeyedAmount || t == AccountShare
}

// HasOptionalBeforeAmount reports whether the argument before a command's amount may be left out.
// Call it after the flags are parsed.
func HasOptionalBeforeAmount(cmd *cobra.Command) bool {
	types := OfArgs(cmd)
	at := slices.Index(types, Amount)
	if at < 1 {
		return false
	}
	sharesReplaceAccount := types[at-1] == Account && cmd.Flags().Changed("share")
	return sharesReplaceAccount || types[at-1] == AccountOrAmount
}

// MayEndInAmount reports whether a number that is a command's last argument is its amount.
func MayEndInAmount(cmd *cobra.Command) bool {
	return slices.Contains(OfArgs(cmd), Amount)
}
