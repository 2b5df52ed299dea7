package identity

import (
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// RecordVouch records in the audit log that the caller asked to vouch for another principal, that is, to obtain a
// credential in its name. It records allowed and refused requests, and changes nothing else. The leader signs the
// credential only after this command has succeeded.
var RecordVouch = command.Since(3, command.Audited(
	command.Essential(command.Routine(command.Define(&Commands, "identity.record_vouch", mayVouch, recordVouch))), noteVouch))

func recordVouch(tx *command.Tx, req *pb.VouchRequest) (*pb.Credential, error) {
	return checkVouch(tx, &tx.Caller, req, tx.Time)
}

func noteVouch(req *pb.VouchRequest) *command.Note { return command.NoteOn("vouch for", req.Subject) }
