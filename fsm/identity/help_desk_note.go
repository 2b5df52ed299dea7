package identity

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// This file gives the audit log the console's words for Unlock, Reset two-factor and Log out everywhere.

// helpDeskWordsFormat is the first format whose audit lines use those words.
const helpDeskWordsFormat = 10

const (
	unlockWords = "unlock"
	resetWords  = "reset two-factor login"
	logOutWords = "log out everywhere: revoke all credentials of"
)

func describeAs(tx *command.Tx, req helpDeskRequest, what string) {
	if tx.Format >= helpDeskWordsFormat {
		tx.DescribeAs(req, command.NoteOn(what, req.GetPrincipal()))
	}
}

// helpDeskRequest is a request about one principal.
type helpDeskRequest interface {
	proto.Message
	GetPrincipal() string
}

// describeRemoval names the two-factor login in the audit line, if the removed record has one.
func describeRemoval(tx *command.Tx, req *pb.RemovePasswordRequest, removed Password) {
	switch {
	case removed.Codes == "":
	case removed.HasHash():
		describeAs(tx, req, resetWords+" and remove the password of")
	default:
		describeAs(tx, req, resetWords+" of")
	}
}

// AuditSynonym returns the console's words for an audit line that does not have them, or "". Lines of earlier formats
// and of refusals keep their words, and a search must find them too.
func AuditSynonym(commandName, what string) string {
	var stored, synonym string
	switch commandName {
	case Enable.Name:
		stored, synonym = "enable", unlockWords
	case RemovePassword.Name:
		stored, synonym = "remove the password of", resetWords+" of"
	case Revoke.Name:
		stored, synonym = "revoke", logOutWords
	default:
		return ""
	}
	principal, ok := strings.CutPrefix(what, stored+" /")
	if !ok {
		return ""
	}
	return synonym + " /" + principal
}
