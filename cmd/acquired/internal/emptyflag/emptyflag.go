// Package emptyflag marks the flags of one command that accept an empty value. Others refuse it,
// because it usually comes from an unset variable.
package emptyflag

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const annotation = "acquired-may-be-empty"

// Allow marks flags of cmd, and returns cmd. It panics if cmd lacks one of them.
func Allow(cmd *cobra.Command, names ...string) *cobra.Command {
	for _, name := range names {
		if err := cmd.Flags().SetAnnotation(name, annotation, nil); err != nil {
			panic(err)
		}
	}
	return cmd
}

// Allowed reports whether Allow has marked the flag.
func Allowed(flag *pflag.Flag) bool {
	_, ok := flag.Annotations[annotation]
	return ok
}
