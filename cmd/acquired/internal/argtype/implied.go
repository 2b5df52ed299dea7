package argtype

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Other programs build commands with package cli, and cannot import this one. Earlier releases gave a type
// to their arguments and flags with the names below, so they keep it. None of acquired's own commands
// depends on this: see TestTypesDoNotDependOnHelp.
var impliedTypes = map[string]Type{
	"project":   Project,
	"resource":  Resource,
	"queue":     Queue,
	"role":      Role,
	"account":   Account,
	"principal": Principal,
	"amount":    Amount,
	"month":     Month,
}

// impliedArgs returns the types of a usage line's arguments, or nil if all are Text.
func impliedArgs(usage string) Args {
	_, words, _ := strings.Cut(usage, " ")
	var types Args
	for word := range strings.FieldsSeq(words) {
		name := strings.ToLower(strings.Trim(word, "[]."))
		if strings.HasPrefix(name, "--") {
			break
		}
		t := cmp.Or(impliedTypes[name], Text)
		if strings.Contains(word, repeatedMark) {
			t = Repeated(t)
		}
		types = append(types, t)
	}
	if !slices.ContainsFunc(types, func(t Type) bool { return t != Text && t != Repeated(Text) }) {
		return nil
	}
	if strings.Contains(usage, "-- ") {
		types = append(types, CommandLine)
	}
	return types
}

func impliedFlag(flag *pflag.Flag) Type {
	if !strings.HasPrefix(flag.Value.Type(), "string") {
		return Text
	}
	return cmp.Or(impliedTypes[flag.Name], Text)
}
