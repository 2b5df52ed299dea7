package project

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and erases the data that projects hold about a person. Each rule covers some tables. Named only sets
// the kind under which their records are listed. For can also supply functions: Owns selects the person's own records,
// Export describes a record, and Erase removes the personal data and reports whether to keep the record.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.Named("memberships", memberships),
	personal.Named("projects", archivals, payers),
	personal.For(projects, personal.Rule[project]{Kind: "projects", Erase: eraseDescription}),
	personal.For(valueTable, personal.Rule[fieldValues]{Kind: "projects", Erase: eraseFieldValues}),
	personal.For(historyTable, personal.Rule[fieldHistory]{Kind: "projects", Erase: erasePastValues}),
	personal.For(invitations, personal.Rule[invitation]{Kind: "invitations", Owns: isInvitee, Erase: eraseInvitation}),
	personal.For(certificates, personal.Rule[Certificate]{
		Kind: "project certificates", Export: exportCertificate, Erase: eraseCertificate,
		Owns: func(_ kv.Reader, p *personal.Person, c *Certificate) bool { return c.Holder == p.ID },
	}),
	personal.For(levelTable, personal.Rule[nodeLevels]{
		Kind: "security levels", Erase: eraseEvidence,
		// nodeID is the id of the node that has the levels, and a person's ID is the id of their principal's node.
		Owns: func(_ kv.Reader, p *personal.Person, l *nodeLevels) bool { return l.nodeID == p.ID },
	}),
}}

func eraseDescription(_ *command.Tx, p *personal.Person, proj *project) (keep bool) {
	p.ScrubAll(personal.UnknownTime, &proj.title, &proj.description)
	return true
}

func eraseFieldValues(_ *command.Tx, p *personal.Person, row *fieldValues) (keep bool) {
	for i := range row.values {
		p.ScrubAll(personal.UnknownTime, &row.values[i].text)
	}
	return true
}

func erasePastValues(_ *command.Tx, p *personal.Person, history *fieldHistory) (keep bool) {
	for i := range history.values {
		p.ScrubAll(personal.UnknownTime, &history.values[i].text)
	}
	return true
}

func isInvitee(_ kv.Reader, p *personal.Person, inv *invitation) bool {
	return p.HasAddress(inv.address)
}

func eraseInvitation(tx *command.Tx, p *personal.Person, inv *invitation) (keep bool) {
	if !isInvitee(tx, p, inv) {
		return true
	}
	inv.delete(tx)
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

// eraseEvidence erases the evidence for the person's own security levels, and mentions of the person in other evidence.
func eraseEvidence(_ *command.Tx, p *personal.Person, l *nodeLevels) (keep bool) {
	if l.nodeID == p.ID && l.evidence != "" {
		l.evidence = personal.Erased
	}
	p.ScrubAll(personal.UnknownTime, &l.evidence)
	return true
}
