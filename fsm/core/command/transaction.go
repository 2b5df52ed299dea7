package command

import "google.golang.org/protobuf/proto"

// AuditedRead marks a read that is a command only to leave an audit line. Transactions refuse it, because
// a dry run would return the data without that line. It returns the command.
func AuditedRead[Req, Res proto.Message](c Command[Req, Res]) Command[Req, Res] {
	c.Definition.AuditedRead = true
	return c
}

// Grown returns how many bytes the commands of the entry have written with Tx.Grow.
func (e *Entry) Grown() int { return e.grownBytes }
