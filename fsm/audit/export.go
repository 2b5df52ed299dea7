package audit

import (
	"encoding/hex"

	"acquired/fsm/command"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
)

// Export returns all fields of the line, for an archive.
func (l *Line) Export() *pb.ExportedAuditLine {
	return &pb.ExportedAuditLine{PrincipalId: l.Born, Line: &pb.AuditLine{
		Index: l.ID.Index, Counter: l.ID.Counter, UnixNanos: l.Time, Principal: string(l.Principal),
		Actors: convert[string](l.Actors), RequestId: l.Request, Command: l.Command, What: l.What, Details: l.Details,
		Refusal: l.Kind, Message: l.Message, Accounts: convert[string](l.Accounts), Entries: l.Entries,
		EntriesHash: hex.EncodeToString([]byte(l.Digest)), Hash: hex.EncodeToString([]byte(l.Hash)),
	}}
}

// Follows reports whether an exported line is intact, and comes after the line with a hexadecimal hash.
func Follows(x *pb.ExportedAuditLine, hash string) bool {
	exported := x.Line
	before, err := hex.DecodeString(hash)
	if err != nil || exported == nil {
		return false
	}
	digest, err := hex.DecodeString(exported.EntriesHash)
	l := Line{
		ID: command.ID{Index: exported.Index, Counter: exported.Counter}, Time: exported.UnixNanos,
		Principal: path.Path(exported.Principal), Born: x.PrincipalId, Actors: convert[path.Path](exported.Actors),
		Request: exported.RequestId, Command: exported.Command, What: exported.What, Details: exported.Details,
		Kind: exported.Refusal, Message: exported.Message, Accounts: convert[path.Path](exported.Accounts),
		Entries: exported.Entries, Digest: string(digest),
	}
	return err == nil && hex.EncodeToString([]byte(l.Chained(string(before)))) == exported.Hash
}

func convert[To, From ~string](all []From) (converted []To) {
	for _, s := range all {
		converted = append(converted, To(s))
	}
	return converted
}
