package project

import (
	"acquired/fsm/kv"
	"acquired/fsm/path"
)

// A bill of format 3 gets its funds when it is first changed after the upgrade. By then, backdating may
// have shortened or removed the period of its payer, so the project remembers who that was.

// BackdatedOver returns the accounts of the project's payer of format 3, if that was still in force when
// a backdated payer replaced it. The caller must not change them.
func BackdatedOver(r kv.Reader, project path.Path) []Paying {
	of, _ := payers.Get(r, project)
	return of.backdatedOver
}

// rememberFormat3Payer must be called before next cuts the periods.
func (p *payersOf) rememberFormat3Payer(next *Payer, now int64) {
	for _, one := range p.all {
		if one.Created == 0 && one.at(now) && next.From < now {
			p.backdatedOver = one.Accounts
		}
	}
}
