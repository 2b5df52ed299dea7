package slurm

import (
	"acquired/fsm/acl/past"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// PersonalRule reports saved associations and leaves them, because they mirror what Slurm still has.
var PersonalRule = personal.For(savedAssociations, personal.Rule[savedAssociation]{
	Kind: "Slurm associations", Immutable: true,
	// If several people have had the login, the association belongs to the one who has it today.
	Owns: func(r kv.Reader, p *personal.Person, s *savedAssociation) bool {
		return p.HasLogin(s.key.user) && (!p.Shares(s.key.user) || past.PresentHolder(r, s.key.user).NodeID == p.ID)
	},
	Export: func(_ kv.Reader, _ *personal.Person, s *savedAssociation, out *personal.Record) {
		out.Text("account", s.key.account).Text("user", s.key.user).Text("partition", s.key.partition)
		for _, setting := range s.settings {
			out.Text(setting.name, setting.value)
		}
	},
})
