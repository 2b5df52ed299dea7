// Package help decides which commands --help lists. It lists the everyday commands, --help --all adds
// the rest, and neither lists synonyms. Being listed has no effect on how a command runs.
package help

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

const (
	everydayAnnotation = "everyday"
	synonymAnnotation  = "synonym-of"
	nounAnnotation     = "noun"
	aliasAnnotation    = "first-alias"
)

// Noun returns the annotations of a command that only gathers verbs.
func Noun() map[string]string { return map[string]string{nounAnnotation: "true"} }

// IsNoun reports whether a command is marked with Noun. Some verbs, such as "ledger hold", have verbs below them too.
func IsNoun(cmd *cobra.Command) bool { return cmd.Annotations[nounAnnotation] != "" }

// Everyday returns the annotations of a command that --help lists without --all.
func Everyday() map[string]string { return map[string]string{everydayAnnotation: "true"} }

// MarkEveryday is Everyday for a command that may already have annotations.
func MarkEveryday(cmd *cobra.Command) { annotate(cmd, everydayAnnotation, "true") }

// IsEveryday reports whether a command, or any command below it, is marked with Everyday.
func IsEveryday(cmd *cobra.Command) bool {
	if PreferredName(cmd) != "" {
		return false
	}
	return cmd.Annotations[everydayAnnotation] != "" || slices.ContainsFunc(cmd.Commands(), IsEveryday)
}

// Synonym marks a command as another name for the preferred one, such as "quota set".
func Synonym(cmd *cobra.Command, preferred string) *cobra.Command {
	return annotate(cmd, synonymAnnotation, preferred)
}

// NoteAlias records that a command has another name, such as "acl grant". Only the first one is kept.
func NoteAlias(cmd *cobra.Command, name string) {
	if cmd.Annotations[aliasAnnotation] == "" {
		annotate(cmd, aliasAnnotation, name)
	}
}

// FingerprintPath returns the name of a command in the fingerprints of its requests: its first alias, or else its
// path. A retry therefore still matches after the command has been given a new preferred name.
func FingerprintPath(cmd *cobra.Command) string {
	alias := cmd.Annotations[aliasAnnotation]
	if alias == "" {
		return cmd.CommandPath()
	}
	return cmd.Root().Name() + " " + alias
}

func annotate(cmd *cobra.Command, key, value string) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[key] = value
	return cmd
}

// PreferredName returns the command that cmd is a synonym of, or "".
func PreferredName(cmd *cobra.Command) string { return cmd.Annotations[synonymAnnotation] }

// RespellRefusal replaces the synonyms in a refusal by their preferred names. The cluster cannot reword
// the refusals that it stores, because old logs must replay to the same bytes.
func RespellRefusal(message string) string {
	return strings.NewReplacer(
		"usage plan correct", "price correct",
		"usage plan put", "price put",
		"acl grant)", "role grant)",
		"job change-queue", "queue change",
	).Replace(message)
}
