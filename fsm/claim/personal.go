package claim

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/past"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// Personal exports a person's claims and quotas. Her claims outlive an erasure, as they do a removal, and
// keep the ids by which their services release them.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(claims, personal.Rule[claim]{Kind: "claims", Owns: ownsClaim, Export: exportClaim, Erase: eraseClaim}),
	personal.For(limitTable, personal.Rule[limits]{Kind: "quotas", Owns: ownsLimit, Export: exportLimit}),
	personal.Named("claims", lapses, endings),
}}

func ownsClaim(_ kv.Reader, p *personal.Person, c *claim) bool { return c.principal == p.ID }

func exportClaim(r kv.Reader, _ *personal.Person, c *claim, out *personal.Record) {
	out.Message(describe(r, past.AllNames(r), c))
}

func eraseClaim(_ *command.Tx, p *personal.Person, c *claim) bool {
	if c.principal == p.ID {
		c.name = p.AliasOf(c.name)
	}
	return true
}

func ownsLimit(_ kv.Reader, p *personal.Person, l *limits) bool {
	_, found := l.find(p.ID)
	return found
}

// exportLimit leaves out the quotas of other members.
func exportLimit(r kv.Reader, p *personal.Person, l *limits, out *personal.Record) {
	if i, found := l.find(p.ID); found {
		out.Path("project", l.name).Path("resource", resources.Ref(r, number(l.resource)).path).Text("total", l.of[i].total.String())
	}
}
