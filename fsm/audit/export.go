package audit

import (
	"encoding/hex"
	"math"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Export returns all fields of the line, for an archive.
func (l *Line) Export() *pb.ExportedAuditLine {
	exported := &pb.ExportedAuditLine{PrincipalId: l.NodeID, AccountIds: l.AccountIDs, Line: &pb.AuditLine{
		Index: l.ID.Index, Counter: l.ID.Counter, UnixNanos: l.Time, Principal: string(l.Principal),
		Actors: convertStrings[string](l.Actors), RequestId: l.Request, Command: l.Command, What: l.What, Details: l.Details,
		Refusal: l.Kind, Message: l.Message, Accounts: convertStrings[string](l.Accounts), Entries: l.Entries,
		EntriesHash: hex.EncodeToString([]byte(l.Digest)), Hash: hex.EncodeToString([]byte(l.Hash)), Part: l.Part,
	}}
	if l.IsSalted() {
		exported.Line.Number, exported.Line.ActorIds, exported.Line.Credential = l.Number, l.ActorIDs, l.Credential
		exported.Erasure = l.Erasure.export()
		exported.Salts = &pb.AuditSalts{Seed: hex.EncodeToString([]byte(l.Seed))}
		for _, salt := range l.Salts {
			exported.Salts.Words = append(exported.Salts.Words, hex.EncodeToString([]byte(salt)))
		}
	}
	for i := range l.Changes {
		c := &l.Changes[i]
		ids := &pb.ExportedAuditChange{PathId: c.Node.NodeID, Audience: uint32(c.Audience)}
		for _, ref := range c.Related {
			ids.RelatedIds = append(ids.RelatedIds, ref.NodeID)
		}
		exported.Line.Changes = append(exported.Line.Changes, c.Message(func(s string) string { return s }))
		exported.Changes = append(exported.Changes, ids)
	}
	return exported
}

// importChanges rebuilds the changes of an exported line. It fails if the changes and their ids do not match.
func importChanges(x *pb.ExportedAuditLine) (changes []Change, ok bool) {
	if len(x.Changes) != len(x.Line.Changes) {
		return nil, false
	}
	for i, m := range x.Line.Changes {
		ids := x.Changes[i]
		if ids == nil || len(ids.RelatedIds) != len(m.Related) || ids.Audience > math.MaxUint8 {
			return nil, false
		}
		c := Change{
			Node: tree.Ref{Path: path.Path(m.Path), NodeID: ids.PathId}, Kind: m.Kind, Name: m.Name, Action: m.Action,
			Audience: facts.Audience(ids.Audience),
		}
		for _, field := range m.Fields {
			c.Fields = append(c.Fields, FieldChange{field.Name, field.Before, field.After})
		}
		for n, p := range m.Related {
			c.Related = append(c.Related, tree.Ref{Path: path.Path(p), NodeID: ids.RelatedIds[n]})
		}
		changes = append(changes, c)
	}
	return changes, true
}

// Follows reports whether an exported line is intact, and follows the line with the given hexadecimal hash.
func Follows(x *pb.ExportedAuditLine, hash string) bool {
	_, ok := Import(x, hash)
	return ok
}

// Import is like Follows, but also returns the line.
func Import(x *pb.ExportedAuditLine, hash string) (Line, bool) {
	before, err := hex.DecodeString(hash)
	if err != nil || x.Line == nil {
		return Line{}, false
	}
	l, ok := importLine(x)
	l.Hash = l.Chained(string(before))
	// The comparison checks the hash, and rejects any field that the hash does not cover.
	return l, ok && l.Hash != "" && proto.Equal(l.Export(), x)
}

// importLine is the inverse of Export, but leaves out the line's own hash.
func importLine(x *pb.ExportedAuditLine) (Line, bool) {
	exported := x.Line
	digest, err := hex.DecodeString(exported.EntriesHash)
	changes, ok := importChanges(x)
	l := Line{
		ID: command.ID{Index: exported.Index, Counter: exported.Counter}, Time: exported.UnixNanos,
		Principal: path.Path(exported.Principal), NodeID: x.PrincipalId, Actors: convertStrings[path.Path](exported.Actors),
		Request: exported.RequestId, Command: exported.Command, What: exported.What, Details: exported.Details,
		Kind: exported.Refusal, Message: exported.Message, Accounts: convertStrings[path.Path](exported.Accounts),
		Entries: exported.Entries, Digest: string(digest), AccountIDs: x.AccountIds, Changes: changes, Part: exported.Part,
	}
	if exported.Number > 0 {
		l.importFormat5Fields(x)
	}
	return l, err == nil && ok
}

// importFormat5Fields copies the fields of a salted line. It ignores decoding errors, because a malformed salt
// fails the hash check.
func (l *Line) importFormat5Fields(x *pb.ExportedAuditLine) {
	l.Number, l.ActorIDs, l.Credential = x.Line.Number, x.Line.ActorIds, x.Line.Credential
	l.Erasure = importErasure(x.Erasure)
	seed, _ := hex.DecodeString(x.Salts.GetSeed())
	l.Seed = string(seed)
	for _, text := range x.Salts.GetWords() {
		salt, _ := hex.DecodeString(text)
		l.Salts = append(l.Salts, string(salt))
	}
}

func convertStrings[To, From ~string](all []From) (converted []To) {
	for _, s := range all {
		converted = append(converted, To(s))
	}
	return converted
}
