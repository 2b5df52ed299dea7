package argtype

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	annotation   = "acquired-type"
	repeatedMark = "..."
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
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[annotation] = strings.Join(names, " ")
	return cmd
}

// DeclareFlag sets the type of a flag. It panics if there is no such flag; the tests build all commands.
func DeclareFlag(flags *pflag.FlagSet, name string, t Type) {
	if err := flags.SetAnnotation(name, annotation, []string{string(t)}); err != nil {
		panic(err)
	}
}

// OfArgs returns the types of a command's arguments.
func OfArgs(cmd *cobra.Command) Args {
	declared, ok := cmd.Annotations[annotation]
	if !ok {
		return impliedArgs(cmd.Use)
	}
	var types Args
	for name := range strings.FieldsSeq(declared) {
		types = append(types, Type(name))
	}
	return types
}

// OfFlag returns the type of a flag.
func OfFlag(flag *pflag.Flag) Type {
	declared, ok := flag.Annotations[annotation]
	if !ok {
		return impliedFlag(flag)
	}
	return Type(declared[0])
}
