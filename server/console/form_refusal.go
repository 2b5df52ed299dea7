package console

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"acquired/proto/fault"
)

// aboutInput marks an error as being about the named input, so that the form shows it beside that input.
func aboutInput(err error, name string) error {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		refusal = fault.Invalid.New("%v", err)
	}
	return refusal.With("field", name)
}

// formRefusal returns the fault with which a form comes back. It returns nil if there is no error, if the user must log
// in again, or if the console itself has failed.
func formRefusal(err error) *fault.Fault {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok || refusal.Kind == fault.Unauthenticated {
		return nil
	}
	return refusal
}

// outdated returns the error of a form whose subject has changed since its link was shown.
func outdated(message string) error {
	return fault.NotFound.New("%s", message).With("reason", "outdated")
}

func isOutdated(err error) bool {
	refusal := formRefusal(err)
	return refusal != nil && refusal.Details["reason"] == "outdated"
}

// checkDayOrder refuses a period whose last day is before its first. A missing or malformed date is left to others.
func checkDayOrder(first, last string) error {
	from, badFirst := time.Parse(time.DateOnly, first)
	until, badLast := time.Parse(time.DateOnly, last)
	if badFirst != nil || badLast != nil || !until.Before(from) {
		return nil
	}
	return fault.Invalid.New("the last day must not be before the first day, %s", from.Format(dayLayout))
}

// blame shows an error beside the control that most likely caused it, or above the form if no control matches.
func (f *form) blame(refusal *fault.Fault) {
	message := fault.Message(fault.WithoutStep(refusal))
	for _, in := range f.inputs {
		if in.inclusive {
			message = withLastDay(message, f.values[in.name()])
		}
	}
	if plan := f.values["plan"]; plan != "" { // pages call it a price list
		message = strings.ReplaceAll(message, "plan "+plan+" ", "the price list "+fault.Quote(plan)+" ")
	}
	if role := f.values["role"]; refusal.Kind == fault.NotFound && role != "" && refusal.Details["path"] == role {
		message = "the role " + role + " does not exist, or you cannot see it: empty the field to get suggestions"
	}
	if f.Request && refusal.Details["field"] == "reason" {
		f.Reason.Refusal = message
		return
	}
	shownAt, strongest := &f.Refusal, noClue
	for i, in := range f.inputs {
		if clue := in.clueIn(refusal, f.values[in.name()]); clue > strongest {
			shownAt, strongest = &f.Controls[i].Refusal, clue
		}
	}
	*shownAt = message
}

// withLastDay puts a typed last day in place of the instant that was sent for it, which is the start of the next day.
func withLastDay(message, typed string) string {
	end, err := parseDate(typed, 24*time.Hour)
	if err != nil || end == 0 {
		return message
	}
	return strings.Replace(message, at(end, time.RFC3339), lastDay(end), 1)
}

// A clue suggests that an input has caused a refusal. A greater one is stronger. It only decides where the message is
// shown.
type clue int

const (
	noClue clue = iota
	lastDayHasPassed
	nameIsMentioned
	amountIsMentioned
	valueIsMentioned
	dateIsMentioned
	valueIsThePath
	fieldIsNamed
)

func (in input) clueIn(refusal *fault.Fault, value string) clue {
	message := fault.Message(refusal)
	switch {
	case in.fixed:
		return noClue
	case refusal.Details["field"] == in.name():
		return fieldIsNamed
	case refusal.Kind == fault.Denied: // the values may all be right
		return noClue
	case in.listed:
		return noClue
	case value != "" && refusal.Details["path"] == value:
		return valueIsThePath
	case value != "" && strings.HasSuffix(in.field, timeSuffix) && strings.Contains(message, value):
		return dateIsMentioned
	case value != "" && mentions(message, value):
		return valueIsMentioned
	case in.kind == amountKind && refusal.Details["path"] == "" && mentionsAmount(message, value):
		return amountIsMentioned
	case mentions(message, in.name()):
		return nameIsMentioned
	case refusal.Kind == fault.Invalid && in.hasPassed(value):
		return lastDayHasPassed
	}
	return noClue
}

// hasPassed reports whether the input is a last day, and its value is before today.
func (in input) hasPassed(value string) bool {
	return in.inclusive && value != "" && value < time.Now().UTC().Format(time.DateOnly)
}

// mentions reports whether a message has text as a whole word or phrase.
func mentions(message, text string) bool {
	spaced := strings.NewReplacer(`"`, " ", ": ", " ", ", ", " ")
	return strings.Contains(" "+spaced.Replace(message)+" ", " "+spaced.Replace(text)+" ")
}

// mentionsAmount reports whether a message has an amount with any number of decimals, such as 40.00 for 40.
func mentionsAmount(message, amount string) bool {
	whole, decimals, _ := strings.Cut(amount, ".")
	padded := regexp.QuoteMeta(whole + "." + strings.TrimRight(decimals, "0"))
	found, _ := regexp.MatchString(" "+padded+"0*([ :,]|$)", message) // a value that is not UTF-8 is no amount
	return found && amount != ""
}
