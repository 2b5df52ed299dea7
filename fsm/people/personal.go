package people

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and deletes a person's acceptance of the terms of use.
var Personal = &personal.Hook{EndStep: forgetSearchTexts, Rules: []personal.TableRule{
	personal.Named("terms of use", termsTable),
	personal.For(acceptances, personal.Rule[acceptance]{
		Kind: "terms of use",
		Owns: func(_ kv.Reader, p *personal.Person, a *acceptance) bool { return a.nodeID == p.ID },
		Export: func(_ kv.Reader, _ *personal.Person, a *acceptance, out *personal.Record) {
			out.Number("version", a.version).Time("accepted", a.at)
		},
		Erase: func(_ *command.Tx, p *personal.Person, a *acceptance) bool { return a.nodeID != p.ID },
	}),
}}
