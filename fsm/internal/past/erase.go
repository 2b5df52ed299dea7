package past

import (
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// MayName reports whether a reported name is one that a person has had.
func MayName(p *personal.Person, name string) bool {
	return p.HasLogin(name) || p.Held(path.Path(name))
}

// Pseudonym returns what replaces a reported name of a time when a person is erased, or "" if it stays.
// One of her names is also erased for the times when it was nobody's.
func Pseudonym(r kv.Reader, p *personal.Person, name string, at int64) string {
	if !MayName(p, name) {
		return ""
	}
	period := tenure.At(r, name, at)
	isTaken := period.IsPresent() && period.Since != 0 && !tenure.IsVacant(r, name)
	switch holder := Holder(r, name, at); {
	case holder.Born == p.ID:
		return aliasOf(p, name)
	case holder.Born == 0 && !isTaken && wasReportedAs(r, p, name):
		return personal.Erased
	}
	return ""
}

func aliasOf(p *personal.Person, name string) string {
	if tenure.IsPath(name) {
		return string(p.AliasOf(path.Path(name)))
	}
	return p.Alias
}

// wasReportedAs is false for a login under which somebody else's jobs may run: one that she shares, or the
// last part of her path if she had another Unix name.
func wasReportedAs(r kv.Reader, p *personal.Person, name string) bool {
	if _, held := tenure.LastOf(r, name, p.ID); held || tenure.IsPath(name) {
		return true
	}
	for _, at := range p.Paths() {
		if _, isRecorded := tenure.LastOf(r, string(at), p.ID); isRecorded && strings.EqualFold(at.Base(), name) {
			return false
		}
	}
	return !p.Shares(name)
}

// AddLogins adds the logins that a person has given up.
func AddLogins(r kv.Reader, p *personal.Person) {
	for period := range tenure.OfHolder(r, p.ID) {
		if !tenure.IsPath(period.Name) {
			p.AddLogin(period.Name)
		}
	}
}

// EraseNames marks the periods of a removed person's names, so that late usage does not bring them back.
func EraseNames(tx *command.Tx, p *personal.Person) {
	names := slices.Clone(p.Logins)
	for _, at := range p.Paths() {
		names = append(names, string(at))
	}
	for _, name := range names {
		isHeld := PresentHolder(tx, name).Born != 0
		tenure.Erase(tx, name, isHeld, func(at int64) string { return Pseudonym(tx, p, name, at) })
	}
}
