package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

// mayBeEmpty lists the flags that accept an empty value. Scripts start a listing with an empty cursor, a
// description is free text, and an empty value clears a field of a project.
var mayBeEmpty = []string{"after", "cursor", "description", "department", "award"}

// refuseEmptyArgument rejects an empty argument, which usually comes from an unset variable in a script. Treating
// it as omitted would be dangerous: an omitted amount means the full amount.
func refuseEmptyArgument(cmd *cobra.Command, args []string, names string) error {
	at := slices.Index(args, "")
	if at < 0 {
		return nil
	}
	err := Usage("%s: argument %[3]d is empty (expected %[2]s)", cmd.CommandPath(), names, at+1)
	return HintHelp(cmd, err)
}

// refuseEmptyFlag is like refuseEmptyArgument, for flags. An empty id would become a random one, and an empty
// limit would mean no limit.
func refuseEmptyFlag(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if err == nil && isEmpty(f.Value) && !slices.Contains(mayBeEmpty, f.Name) && !argtype.MayBeEmpty(f) {
			err = Usage("--%s is empty: leave it out or give it a value", f.Name)
		}
	})
	return HintHelp(cmd, err)
}

// HintHelp adds a hint to run the command with --help. It returns nil if err is nil.
func HintHelp(cmd *cobra.Command, err error) error {
	return WithHint(err, "%s --help", cmd.CommandPath())
}

func isEmpty(value pflag.Value) bool {
	if list, ok := value.(pflag.SliceValue); ok {
		return slices.Contains(list.GetSlice(), "")
	}
	return value.String() == ""
}

// Check adds a validation step that runs before the command, after any checks that were added earlier.
func Check(cmd *cobra.Command, check func(cmd *cobra.Command, args []string) error) {
	previous := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if previous != nil {
			if err := previous(cmd, args); err != nil {
				return err
			}
		}
		return check(cmd, args)
	}
}

// RequireFlag makes a missing flag a usage error. Cobra's own check does not name the command, and bypasses the
// flag error function.
func RequireFlag(cmd *cobra.Command, name string) {
	Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed(name) {
			return HintHelp(cmd, Usage("%s: --%s is required", cmd.CommandPath(), name))
		}
		return nil
	})
}

// Optional returns args[at], or "" if that argument was omitted.
func Optional(args []string, at int) string {
	if at < len(args) {
		return args[at]
	}
	return ""
}
