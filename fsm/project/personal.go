package project

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
)

// Personal exports and erases what projects have about a person.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.Named("memberships", memberships),
	personal.Named("projects", archivals, payers),
	personal.For(projects, personal.Rule[project]{Kind: "projects", Erase: eraseDescription}),
	personal.For(valueTable, personal.Rule[fieldValues]{Kind: "projects", Erase: eraseFieldValues}),
	personal.For(invitations, personal.Rule[invitation]{Kind: "invitations", Owns: invites, Erase: eraseInvitation}),
	personal.For(certificates, personal.Rule[Certificate]{
		Kind: "project certificates", Export: exportCertificate, Erase: eraseCertificate,
		Owns: func(_ kv.Reader, p *personal.Person, c *Certificate) bool { return c.Holder == p.ID },
	}),
	personal.For(levelTable, personal.Rule[leveled]{
		Kind: "security levels", Erase: eraseEvidence,
		Owns: func(_ kv.Reader, p *personal.Person, l *leveled) bool { return l.born == p.ID },
	}),
}}

func eraseDescription(_ *command.Tx, p *personal.Person, of *project) (keep bool) {
	p.ScrubAll(personal.UnknownTime, &of.title, &of.description)
	return true
}

func eraseFieldValues(_ *command.Tx, p *personal.Person, of *fieldValues) (keep bool) {
	for i := range of.values {
		p.ScrubAll(personal.UnknownTime, &of.values[i].text)
	}
	return true
}

func invites(_ kv.Reader, p *personal.Person, i *invitation) bool { return p.HasAddress(i.address) }

func eraseInvitation(tx *command.Tx, p *personal.Person, i *invitation) (keep bool) {
	if !invites(tx, p, i) {
		return true
	}
	i.forget(tx)
	return false
}

func exportCertificate(_ kv.Reader, _ *personal.Person, c *Certificate, out *personal.Record) {
	out.Text("serial", c.Serial).Time("created", c.Created).Time("expires", c.Expires).Time("revoked", c.Revoked)
}

// eraseCertificate keeps the serial number, for the revocation list.
func eraseCertificate(_ *command.Tx, p *personal.Person, c *Certificate) (keep bool) {
	if c.Holder == p.ID {
		c.Principal = p.AliasOf(c.Principal)
	}
	return true
}

func eraseEvidence(_ *command.Tx, p *personal.Person, l *leveled) (keep bool) {
	if l.born == p.ID && l.evidence != "" {
		l.evidence = personal.Erased
	}
	p.ScrubAll(personal.UnknownTime, &l.evidence)
	return true
}
