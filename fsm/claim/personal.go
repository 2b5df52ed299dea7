package claim

import (
	"acquired/fsm/acl/past"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports a person's claims and quotas. The claims remain after the person is erased or removed,
// and keep their ids, which services need in order to release them.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(claims, personal.Rule[claim]{Kind: "claims", Owns: ownsClaim, Export: exportClaim, Erase: eraseClaim}),
	personal.For(limitTable, personal.Rule[limitSet]{Kind: "quotas", Owns: ownsLimit, Export: exportLimit}),
	personal.Named("claims", expiries, endedClaims),
}}

func ownsClaim(_ kv.Reader, p *personal.Person, c *claim) bool { return c.principal == p.ID }

func exportClaim(r kv.Reader, _ *personal.Person, c *claim, out *personal.Record) {
	out.Message(describeClaim(r, past.AllNames(r), c))
}

func eraseClaim(_ *command.Tx, p *personal.Person, c *claim) bool {
	if c.principal == p.ID {
		c.name = p.AliasOf(c.name)
	}
	return true
}

func ownsLimit(_ kv.Reader, p *personal.Person, set *limitSet) bool {
	_, found := set.findPrincipal(p.ID)
	return found
}

// exportLimit leaves out the quotas of other members.
func exportLimit(r kv.Reader, p *personal.Person, set *limitSet, out *personal.Record) {
	if i, found := set.findPrincipal(p.ID); found {
		out.Path("project", set.name).Path("resource", resources.Ref(r, idKey(set.resource)).path).Text("total", set.of[i].total.String())
	}
}
