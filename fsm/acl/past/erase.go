package past

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree/tenure"
)

// This file erases a person from reported names: the logins and paths by which providers, such as Slurm, identify
// users in usage records. A name can change hands, and package tenure records who held it in each period. NodeID is a
// principal's unique id, and 0 means nobody.

// MayName reports whether a reported name is one that a person has had.
func MayName(p *personal.Person, name string) bool {
	return p.HasLogin(name) || p.Held(path.Path(name))
}

// Pseudonym returns the replacement for a name that was reported at a time, when person p is erased. It returns ""
// if the name stays. The name is replaced if p held it at that time. It is also replaced if nobody held it then,
// provided that it is one of p's names and nobody has taken it over.
func Pseudonym(r kv.Reader, p *personal.Person, name string, at int64) string {
	if !MayName(p, name) {
		return ""
	}
	period := tenure.At(r, name, at)
	isTaken := period.IsPresent() && period.Since != 0 && !tenure.IsVacant(r, name)
	switch holder := Holder(r, name, at); {
	case holder.NodeID == p.ID:
		return aliasOf(p, name)
	case holder.NodeID == 0 && !isTaken && wasReportedAs(r, p, name):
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

// wasReportedAs reports whether usage under the name can be attributed to the person. It returns false for a login
// under which somebody else's jobs may run: a login that is shared with another user, or the last part of the
// person's path if the person had a different Unix name.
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
		isHeld := PresentHolder(tx, name).NodeID != 0
		tenure.Erase(tx, name, isHeld, func(at int64) string { return Pseudonym(tx, p, name, at) })
	}
}
