package argtype

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	annotation             = "acquired-type"
	declaredOnlyAnnotation = "acquired-declared-only"
	repeatedMark           = "..."
)

// Args has the types of a verb's arguments, in order.
type Args []Type

// Flags has the types of a verb's flags, by name.
type Flags map[string]Type

// Repeated marks the argument that may be given several times.
func Repeated(t Type) Type { return t + repeatedMark }

// IsRepeated reports whether the type comes from Repeated.
func (t Type) IsRepeated() bool { return strings.HasSuffix(string(t), repeatedMark) }

// At returns the type that is declared at a position, without the mark of Repeated. Past the end it is Text.
func (a Args) At(position int) Type {
	if position >= len(a) {
		return Text
	}
	return Type(strings.TrimSuffix(string(a[position]), repeatedMark))
}

// Declare sets the types of a command's arguments, and returns the command.
func Declare(cmd *cobra.Command, types ...Type) *cobra.Command {
	names := make([]string, len(types))
	for i, t := range types {
		names[i] = string(t)
	}
	annotate(cmd, annotation, strings.Join(names, " "))
	return cmd
}

func annotate(cmd *cobra.Command, key, value string) {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[key] = value
}

// DeclareFlag sets the type of a flag. It panics if there is no such flag; the tests build all commands.
func DeclareFlag(flags *pflag.FlagSet, name string, t Type) {
	if err := flags.SetAnnotation(name, annotation, []string{string(t)}); err != nil {
		panic(err)
	}
}

// DeclaredOnly turns off the rules of implied.go for a command and those below it, so that all undeclared
// arguments and flags are Text. It returns the command.
func DeclaredOnly(cmd *cobra.Command) *cobra.Command {
	annotate(cmd, declaredOnlyAnnotation, "true")
	return cmd
}

func isDeclaredOnly(cmd *cobra.Command) bool {
	return cmd != nil && (cmd.Annotations[declaredOnlyAnnotation] != "" || isDeclaredOnly(cmd.Parent()))
}

func areArgsImplied(cmd *cobra.Command) bool {
	_, isDeclared := cmd.Annotations[annotation]
	return !isDeclared && !isDeclaredOnly(cmd)
}

func isFlagImplied(cmd *cobra.Command, flag *pflag.Flag) bool {
	_, isDeclared := flag.Annotations[annotation]
	return !isDeclared && !isDeclaredOnly(cmd)
}

// OfArgs returns the types of a command's arguments.
func OfArgs(cmd *cobra.Command) Args {
	if areArgsImplied(cmd) {
		return impliedArgs(cmd)
	}
	return DeclaredArgs(cmd)
}

// DeclaredArgs is OfArgs for one of acquired's own commands, even while it has no noun yet.
func DeclaredArgs(cmd *cobra.Command) Args {
	var types Args
	for name := range strings.FieldsSeq(cmd.Annotations[annotation]) {
		types = append(types, Type(name))
	}
	return types
}

// OfFlag returns the type of one of a command's flags.
func OfFlag(cmd *cobra.Command, flag *pflag.Flag) Type {
	if isFlagImplied(cmd, flag) {
		return impliedFlag(cmd, flag)
	}
	if declared, ok := flag.Annotations[annotation]; ok {
		return Type(declared[0])
	}
	return Text
}

// HasKeyedAmounts reports whether the values of a flag may end in =AMOUNT.
func HasKeyedAmounts(cmd *cobra.Command, flag *pflag.Flag) bool {
	if isFlagImplied(cmd, flag) {
		return impliesKeyedAmounts(flag)
	}
	t := OfFlag(cmd, flag)
	return t == KeyedAmount || t == AccountShare
}

// HasOptionalBeforeAmount reports whether the argument before a command's amount may be left out.
// Call it after the flags are parsed.
func HasOptionalBeforeAmount(cmd *cobra.Command) bool {
	if areArgsImplied(cmd) {
		return impliesOptionalBeforeAmount(cmd)
	}
	types := DeclaredArgs(cmd)
	at := slices.Index(types, Amount)
	if at < 1 {
		return false
	}
	sharesReplaceAccount := types[at-1] == Account && cmd.Flags().Changed("share")
	return sharesReplaceAccount || types[at-1] == AccountOrAmount
}
