package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/core/salt"
	pb "acquired/proto/acquired/v1"
)

// CheckAuditProof verifies a line and its journal entries against the line's hash, without a cluster.
// It adds their erased values to erasures. The caller checks proof.Previous, and the line's number.
func CheckAuditProof(line *pb.AuditLine, proof *pb.AuditProof, erasures *audit.ErasureCheck) error {
	stored := proto.CloneOf(line)
	stored.Details, stored.Accounts, stored.PrincipalId = proof.Details, proof.Accounts, 0
	if proof.Salts == nil {
		stored.Number = 0
	}
	l, ok := audit.Import(&pb.ExportedAuditLine{
		Line: stored, PrincipalId: line.PrincipalId, AccountIds: proof.AccountIds, Changes: proof.Changes,
		Salts: proof.Salts, Erasure: proof.Erasure,
	}, proof.Previous)
	if !ok {
		return errors.New("it does not match its hash")
	}
	var made []labelledEntry
	var records []byte
	for _, m := range proof.Entries {
		e := importEntry(m, l.Time)
		made = append(made, e)
		records = e.appendPermanent(records)
		if l.IsSalted() {
			records = e.labels.appendTo(records)
		}
		if salt.IsErased(e.salt) {
			erasures.AddDescription(e.id, e.description)
		}
	}
	if digestOfEntries(records) != l.Digest || len(made) != int(l.Entries) {
		return errors.New("its journal entries do not match their hash")
	}
	// This covers the fields that are derived, and the values that importEntry could not parse.
	previous, _ := hex.DecodeString(proof.Previous)
	wantLine, wantProof := lineWithProof(&l, string(previous), made)
	wantLine.Number = line.Number
	if !proto.Equal(line, wantLine) || !proto.Equal(proof, wantProof) {
		return errors.New("its values differ from those that its hash covers")
	}
	erasures.AddLine(&l)
	return nil
}

func digestOfEntries(records []byte) string {
	if len(records) == 0 {
		return ""
	}
	sum := sha256.Sum256(records)
	return string(sum[:])
}

// importEntry is the inverse of export. A malformed value becomes zero.
func importEntry(m *pb.AuditEntry, time int64) labelledEntry {
	salted, _ := hex.DecodeString(m.GetSalt())
	e := entry{
		id: command.ID{Index: m.GetIndex(), Counter: m.GetCounter()}, name: m.GetId(), part: m.GetPart(),
		kind:   entryKind(max(0, slices.Index(entryKinds[:], m.GetKind()))),
		amount: importAmount(m.GetAmount()), time: time, effective: m.GetEffective(),
		hold: m.GetHold(), document: m.GetDocument(), of: m.GetOf(), description: m.GetDescription(), salt: string(salted),
	}
	e.debit, e.debitAfter = importSide(m.GetDebit())
	e.credit, e.creditAfter = importSide(m.GetCredit())
	return labelledEntry{e, entryLabels{
		debit: path.Path(m.GetDebit().GetPath()), credit: path.Path(m.GetCredit().GetPath()),
		asset: m.GetAsset(), scale: uint8(min(m.GetScale(), MaxScale)),
	}}
}

func importSide(m *pb.AuditAccount) (command.ID, counters) {
	return command.ID{Index: m.GetIndex(), Counter: m.GetCounter()}, counters{
		debitsPending: importAmount(m.GetDebitsPending()), debitsPosted: importAmount(m.GetDebitsPosted()),
		creditsPending: importAmount(m.GetCreditsPending()), creditsPosted: importAmount(m.GetCreditsPosted()),
	}
}

func importAmount(text string) money.Amount {
	amount, _ := money.Parse(text, 0)
	return amount
}
