package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// This file describes the package's commands for the audit log. The descriptions never contain keys or credentials.

func noteRevoke(req *pb.RevokeRequest) *command.Note {
	what := "revoke"
	switch {
	case req.LoginsOnly:
		what = "end the logins of"
	case req.Session != "":
		what = "revoke a session of"
	}
	return command.NoteOn(what, req.Principal)
}

func noteCreateAccessKey(req *pb.CreateAccessKeyRequest) *command.Note {
	return command.NoteOn("create an access key of", req.Principal)
}

func noteRemoveAccessKey(req *pb.RemoveAccessKeyRequest) *command.Note {
	return command.NoteOn("remove an access key of", req.Principal)
}

func noteRecordPassword(req *statev1.RecordPasswordRequest) *command.Note {
	return command.NoteOn("set the password of", req.Principal)
}

func noteRemovePassword(req *pb.RemovePasswordRequest) *command.Note {
	if req.Device != "" {
		return command.NoteOn("forget a device of", req.Principal)
	}
	return command.NoteOn("remove the password of", req.Principal)
}

func noteRecordCodes(req *statev1.RecordCodesRequest) *command.Note {
	return command.NoteOn("set up one-time codes of", req.Principal)
}

func noteAnswerLogin(req *pb.AnswerLoginRequest) *command.Note {
	if req.Deny {
		return &command.Note{What: "deny a login"}
	}
	return &command.Note{What: "approve a login"}
}

func noteAddKeyPair(req *pb.AddKeyPairRequest) *command.Note {
	return command.NoteOn("add a key pair of", req.Principal)
}

func noteRemoveKeyPair(req *pb.RemoveKeyPairRequest) *command.Note {
	return command.NoteOn("remove a key pair of", req.Principal)
}

func noteIssuer(req *statev1.RecordIssuerRequest) *command.Note {
	return ofCluster("put issuer " + req.GetIssuer().GetIssuer())
}

func noteRemoveIssuer(req *pb.RemoveIssuerRequest) *command.Note {
	return ofCluster("remove issuer " + req.Issuer)
}

func noteRevokeSigningKey(req *pb.RevokeSigningKeyRequest) *command.Note {
	return ofCluster("revoke signing key " + req.Id)
}

// ofCluster returns a note for a change that concerns the whole cluster rather than one node. Anyone who may Read
// the root sees the note.
func ofCluster(what string) *command.Note {
	return &command.Note{What: what, Accounts: []path.Path{path.Root}}
}

func noteReplaceRootKey(req *statev1.ReplaceRootKeyRequest) *command.Note {
	note := ofCluster("replace the root key")
	note.Details = "key " + req.Before + " -> " + req.RootKey.GetId()
	if req.GiveUpSeed {
		note.Details += ", with a new seed"
	}
	note.For, _ = path.Parse(req.By)
	return note
}
