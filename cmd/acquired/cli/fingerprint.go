package cli

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/client"
	"acquired/cmd/acquired/cli/help"
)

// fingerprintRelativeTimes makes a write with a relative time, such as +365d, safe to retry. Each run computes a
// different absolute time, so it attaches a hash of the command line for the cluster to compare instead.
func fingerprintRelativeTimes(cmd *cobra.Command, args []string) {
	if cmd.Flags().Lookup("request-id") == nil {
		return
	}
	words := requestWords(cmd, args)
	if !slices.ContainsFunc(words, isRelativeTime) {
		return
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", words))
	cmd.SetContext(client.WithRequestFingerprint(cmd.Context(), fmt.Sprintf("%x", sum[:16])))
}

// requestWords returns the command, its arguments and its own flags, sorted by name. It leaves out the
// flags that a retry may change: the global ones, such as --timeout, and --request-id.
func requestWords(cmd *cobra.Command, args []string) []string {
	words := append([]string{help.FingerprintPath(cmd)}, args...)
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Name != "request-id" {
			words = append(words, "--"+flag.Name+"="+flag.Value.String())
		}
	})
	return words
}

// isRelativeTime reports whether a word is a time such as +7d, alone or as the value of a flag.
func isRelativeTime(word string) bool {
	if _, value, ok := strings.Cut(word, "="); ok {
		word = value
	}
	if !strings.HasPrefix(word, "+") && !strings.HasPrefix(word, "-") {
		return false
	}
	_, err := ParseDays(word[1:])
	return err == nil
}
