package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A project, resource, queue or role can be named without its directory: physics is /project/physics. The
// usage line says what an argument is, so a verb needs no code for this.

// directoryOf returns the directory of what a word of a usage line stands for, or "".
func directoryOf(word string) string {
	switch word {
	case "PROJECT", "RESOURCE", "QUEUE", "ROLE":
		return "/" + strings.ToLower(word)
	case "COUNT-CORES", "COUNT-MEMORY", "COUNT-GPUS", "COUNT-JOBS":
		return "/resource"
	}
	return ""
}

// meaningOfPath returns what PATH stands for in a command, such as PROJECT in "project show".
func meaningOfPath(cmd *cobra.Command) string {
	if strings.HasSuffix(cmd.CommandPath(), " acl review") {
		return "PROJECT"
	}
	for _, word := range []string{"project", "resource", "queue"} {
		if strings.Contains(cmd.CommandPath(), word) {
			return strings.ToUpper(word)
		}
	}
	return "PATH"
}

// ExpandShortNames replaces the short names among a command's arguments and flags by their paths.
func ExpandShortNames(cmd *cobra.Command, args []string) {
	usage := strings.Fields(cmd.Use)[1:]
	words := arguments(cmd.Use)
	if at := slices.Index(usage, "[--"); at >= 0 && at < len(words) {
		words = words[:at]
	}
	if cmd.Flags().Changed("max-cost") {
		words = nil // the job has no queue, and its first argument is the script or the command
	}
	repeatsLast := len(words) > 0 && strings.Contains(usage[len(words)-1], "...")
	for i := range args {
		if i >= len(words) && !repeatsLast || i == cmd.ArgsLenAtDash() {
			break
		}
		word := words[min(i, len(words)-1)]
		if word == "PATH" {
			word = meaningOfPath(cmd)
		}
		if word == "ROLE" && slices.Contains(words, "PROJECT") {
			continue // a project's role is a name, not a path
		}
		args[i] = expandName(word, args[i])
	}
	if strings.HasPrefix(cmd.CommandPath(), "acquired ledger ") {
		return // the --resource of a cheque is any text
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		word := strings.ToUpper(flag.Name)
		if at := slices.Index(usage, "--"+flag.Name); at >= 0 && at+1 < len(usage) {
			word = usage[at+1]
		}
		if directoryOf(word) == "" || word == "ROLE" { // flags also take the roles of projects
			return
		}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			_ = list.Replace(Described(list.GetSlice(), func(name string) string { return expandName(word, name) }))
		} else if flag.Value.Type() == "string" {
			_ = flag.Value.Set(expandName(word, flag.Value.String()))
		}
	})
}

func expandName(word, name string) string {
	directory := directoryOf(word)
	if directory == "" || name == "" || strings.HasPrefix(name, "/") || strings.HasPrefix(name, "am://") {
		return name
	}
	return directory + "/" + name
}
