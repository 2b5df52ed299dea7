package project

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// A bill of format 3 gets its funds when it is first changed after the upgrade. By then, the period of
// its payer may have been shortened or removed, so the project remembers who that was.

// PayerAtUpgrade returns the project's payer of format 3, if that was still in force when the payers were
// changed in format 4. Otherwise it has no accounts. The caller must not change its lists.
func PayerAtUpgrade(r kv.Reader, project path.Path) Payer {
	of, _ := payers.Get(r, project)
	return of.atUpgrade
}

// rememberPayerAtUpgrade must be called before the periods change in format 4.
func (p *payersOf) rememberPayerAtUpgrade(now int64) {
	for _, one := range p.all {
		if one.Created == 0 && one.at(now) {
			p.atUpgrade = one
		}
	}
}
