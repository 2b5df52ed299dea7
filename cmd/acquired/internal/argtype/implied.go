package argtype

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Other programs build commands with package cli, and cannot import this one. Earlier releases gave a type
// to their arguments and flags with the names below, so they keep it. None of acquired's own commands
// depends on this: see TestTypesDoNotDependOnHelp.
var (
	impliedByWord = map[string]Type{
		"PROJECT": Project, "RESOURCE": Resource, "QUEUE": Queue, "ROLE": Role, "ACCOUNT": Account, "PRINCIPAL": Principal,
		"AMOUNT": Amount, "CEILING": Amount, "HOLD": HoldID, "INVOICE": TransferID, "OF": TransferID, "PATH": Path,
	}
	impliedByFlag = map[string]Type{
		"project": Project, "queue": Queue, "role": Role, "principal": Principal, "delegate": Person, "month": Month,
		"resource": Resource, "count-cores": Resource, "count-memory": Resource, "count-gpus": Resource, "count-jobs": Resource,
		"account": Account, "payer": Account, "revenue": Account, "refund-to": Account, "pools": Account,
		"add": Amount, "amount": Amount, "ceiling": Amount, "daily-limit": Amount, "max-cost": Amount, "most": Amount,
		"overdraft": Amount, "reduce": Amount, "price": Price, "max-price": Price,
	}
)

var placeholder = regexp.MustCompile(`[A-Z]+`)

// impliedArgs returns the types of a usage line's arguments, or nil if all are Text.
func impliedArgs(usage string) Args {
	verb, words, _ := strings.Cut(usage, " ")
	findsPeople := verb != "login" && verb != "certificate" && !strings.Contains(words, "--")
	var types Args
	for word := range strings.FieldsSeq(words) {
		if strings.HasPrefix(word, "--") || word == "[--" {
			break
		}
		t := cmp.Or(impliedByWord[placeholder.FindString(word)], Text)
		isRepeated := strings.Contains(word, repeatedMark)
		if t == Principal && (isRepeated || !findsPeople) {
			t = Path
		}
		if isRepeated {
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
	t := cmp.Or(impliedByFlag[flag.Name], Text)
	kind := flag.Value.Type()
	isListOfNames := strings.HasPrefix(kind, "string") && t != Amount && t != Price
	if kind != "string" && !isListOfNames {
		return Text
	}
	return t
}
