package argtype

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	annotation           = "acquired-type"
	mayBeEmptyAnnotation = "acquired-may-be-empty"
	repeatedMark         = "..."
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

// AllowEmpty lets flags of cmd accept an empty value, and returns cmd. Other flags refuse it, because it
// usually comes from an unset variable. AllowEmpty panics if cmd lacks one of the flags.
func AllowEmpty(cmd *cobra.Command, names ...string) *cobra.Command {
	for _, name := range names {
		if err := cmd.Flags().SetAnnotation(name, mayBeEmptyAnnotation, nil); err != nil {
			panic(err)
		}
	}
	return cmd
}

// MayBeEmpty reports whether AllowEmpty has marked the flag.
func MayBeEmpty(flag *pflag.Flag) bool {
	_, ok := flag.Annotations[mayBeEmptyAnnotation]
	return ok
}
