package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/server/shared/frontend/person"
)

// A node can be named without its directory: physics is /project/physics. A verb declares the types of its
// arguments and flags, and needs no other code for this.

// ExpandShortNames replaces the short names that need no lookup, in a command's arguments and flags, by their paths.
func ExpandShortNames(cmd *cobra.Command, args []string) {
	replaceNames(cmd, args, expandName)
}

// expandName returns the path of a short name that needs no lookup, and any other name unchanged.
func expandName(kind nameKind, name string) string {
	if kind.lookup != byDirectory {
		return name
	}
	return kind.directory + "/" + name
}

// A nameReplacer returns the text that takes the place of a short name, usually its full path.
type nameReplacer func(kind nameKind, name string) string

// replaceNames calls replace for each short name in a command's arguments and flags, and stores the result.
func replaceNames(cmd *cobra.Command, args []string, replace nameReplacer) {
	for i, arg := range args {
		args[i] = nameKinds[argumentType(cmd, args, i)].replaceIn(arg, replace)
	}
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		kind := nameKinds[argtype.OfFlag(flag)]
		if kind.directory == "" {
			return
		}
		rewriteValue := func(value string) string { return kind.replaceIn(value, replace) }
		// A flag holds a list, a single string, or KEY=NAME pairs.
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			rewritten := Described(list.GetSlice(), rewriteValue) // applies rewriteValue to each element
			_ = list.Replace(rewritten)
		} else if flag.Value.Type() == "string" {
			_ = flag.Value.Set(rewriteValue(flag.Value.String()))
		} else if pairs, err := cmd.Flags().GetStringToString(flag.Name); err == nil {
			for key, name := range pairs {
				if kind.isShort(name) {
					_ = flag.Value.Set(key + "=" + rewriteValue(name))
				}
			}
		}
	})
}

// replaceIn replaces the short names in one value. It leaves a malformed value for the command to refuse.
func (k nameKind) replaceIn(value string, replace nameReplacer) string {
	replaceIfShort := func(name string) string {
		if !k.isShort(name) {
			return name
		}
		return replace(k, name)
	}
	switch k.syntax {
	case wholeValue:
		return replaceIfShort(value)
	case commaList:
		names := strings.Split(value, ",")
		for i, name := range names {
			names[i] = replaceIfShort(strings.TrimSpace(name))
		}
		return strings.Join(names, ",")
	case afterKey:
		if at := strings.LastIndex(value, "="); at >= 0 {
			return value[:at+1] + k.withSyntax(commaList).replaceIn(value[at+1:], replace)
		}
	case beforeAmount:
		if at := strings.LastIndexAny(value, "=:"); at >= 0 && !person.IsPath(value) {
			return replaceIfShort(value[:at]) + value[at:]
		}
	}
	return value
}

// isShort reports whether name is a short name of this kind, as opposed to a path or some other reference.
func (k nameKind) isShort(name string) bool {
	if k.directory == "" || name == "" || person.IsPath(name) {
		return false
	}
	// A drive's name has no colon, unlike share:ID and the address of a link.
	first, _, _ := strings.Cut(name, "/")
	isElsewhere := first == "." || first == ".." || strings.Contains(first, ":")
	return k.directory != driveName.directory || !isElsewhere
}
