package ledger

import (
	"encoding/hex"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// The records ("lines") of the audit log form a hash chain. A proof holds the extra data that a client
// needs to recompute a line's hash, such as the previous hash and the command's journal entries. This
// file builds proofs, and audit_proof_check.go checks them.

// returnsProofs reports whether the response to a query includes proofs. A query for erasures always gets
// them. Otherwise an auditor must request the chain, oldest first and without filters, because only
// complete, consecutive lines can be verified.
func returnsProofs(v *command.ReadView, req *pb.AuditRequest) bool {
	isFiltered := !req.All || req.Account != "" || req.Principal != "" || req.NewestFirst || req.UntilUnixNanos != 0
	return req.Erasures || req.WithChain && !isFiltered && !isSearch(req) && acl.IsAuditor(v)
}

// auditPageWithProofs is like auditPage, but adds a proof for each line.
func auditPageWithProofs(v *command.ReadView, req *pb.AuditRequest, position command.ID) *pb.AuditResponse {
	res := &pb.AuditResponse{Chain: &pb.AuditChain{Auditor: acl.IsAuditor(v)}}
	lines := audit.Erasures.Scan(v, audit.TheHead, position, false)
	if !req.Erasures {
		lines = auditLinesAfter(v, position)
		head, _ := audit.Heads.Get(v, audit.TheHead)
		res.Chain.Head = &pb.AuditPosition{Lines: head.Lines, Hash: hex.EncodeToString([]byte(head.Hash))}
	}
	limit, _ := command.Lines(req.Limit)
	var previous audit.Head
	size, records := 0, 0
	for l := range lines {
		if len(res.Lines) == limit || records >= maxAuditScanCost {
			res.Cursor = position.String()
			break
		}
		if len(res.Lines) == 0 || req.Erasures {
			previous = chainBefore(v, l.ID)
		}
		line, proof := lineWithProof(&l, previous.Hash, labelledEntriesOf(v, &l))
		size += proto.Size(line) + proto.Size(proof)
		if size > maxAnswerBytes && len(res.Lines) > 0 {
			res.Cursor = position.String()
			break
		}
		// Lines from before audit.SaltedFormat do not store their number. Derive it if the previous
		// line's number is known, or if this is the first line of the log.
		if !l.IsSalted() && (previous.Lines > 0 || previous.Hash == "") {
			line.Number = previous.Lines + 1
		}
		res.Lines = append(res.Lines, line)
		res.Chain.Proofs = append(res.Chain.Proofs, proof)
		records += 1 + len(proof.Entries)
		position = l.ID
		previous = audit.Head{Hash: l.Hash, Lines: line.Number}
	}
	return res
}

// chainBefore returns the hash and number of the line that precedes id, even if that line was archived.
// The number (Lines) is 0 if it is unknown.
func chainBefore(r kv.Reader, id command.ID) audit.Head {
	if l, ok := first(audit.Lines.Before(r, id)); ok {
		return audit.Head{Hash: l.Hash, Lines: l.Number}
	}
	dropped := loadArchived(r)
	return audit.Head{Hash: dropped.hash, Lines: dropped.lines}
}

// labelledEntry is a journal entry with its account paths, asset and scale.
type labelledEntry struct {
	entry
	labels entryLabels
}

// labelledEntriesOf returns the journal entries that a line's command wrote, oldest first.
func labelledEntriesOf(r kv.Reader, l *audit.Line) (labelled []labelledEntry) {
	if l.Entries == 0 {
		return nil
	}
	for e := range entries.Before(r, l.ID) {
		labelled = append(labelled, labelledEntry{e, labelsOf(r, &e)})
		if len(labelled) == int(l.Entries) {
			break
		}
	}
	slices.Reverse(labelled)
	return labelled
}

// lineWithProof returns a line as an auditor sees it, and its proof. The line's details and accounts are
// expanded for display, so the proof carries the original values that were hashed.
func lineWithProof(l *audit.Line, previousHash string, lineEntries []labelledEntry) (*pb.AuditLine, *pb.AuditProof) {
	exported := l.Export()
	line := exported.Line
	proof := &pb.AuditProof{
		Previous: hex.EncodeToString([]byte(previousHash)), Details: line.Details, Accounts: line.Accounts,
		AccountIds: exported.AccountIds, Changes: exported.Changes, Salts: exported.Salts, Erasure: exported.Erasure,
	}
	for i := range lineEntries {
		proof.Entries = append(proof.Entries, lineEntries[i].export())
	}
	line.PrincipalId = l.NodeID
	if refersToJournal(l) {
		line.Details = detailsWithEntries(l.Details, lineEntries)
	}
	line.Details = detailsWithChanges(line.Details, line.Changes)
	if hasOnlyChanges(l) {
		line.Accounts = pathsOfChanges(line.Changes)
	}
	return line, proof
}

// detailsWithChanges appends a sentence for each change to a line's details.
func detailsWithChanges(details string, changes []*pb.AuditChange) string {
	var sentences []string
	if details != "" {
		sentences = append(sentences, details)
	}
	for _, c := range changes {
		sentences = append(sentences, audit.Sentence(c))
	}
	return strings.Join(sentences, "; ")
}

func pathsOfChanges(changes []*pb.AuditChange) (paths []string) {
	for _, c := range changes {
		paths = append(paths, c.Path)
	}
	return slices.Compact(paths)
}

func (e *labelledEntry) export() *pb.AuditEntry {
	return &pb.AuditEntry{
		Index: e.id.Index, Counter: e.id.Counter, Id: e.name, Part: e.part, Kind: entryKinds[e.kind],
		Debit:  exportSide(string(e.labels.debit), e.debit, &e.debitAfter),
		Credit: exportSide(string(e.labels.credit), e.credit, &e.creditAfter),
		Amount: e.amount.Format(0), Asset: e.labels.asset, Scale: uint32(e.labels.scale), Effective: e.effective,
		Hold: e.hold, Document: e.document, Of: e.of, Description: e.description, Salt: hex.EncodeToString([]byte(e.salt)),
	}
}

// exportSide describes the debit or credit account of an entry, with its counters after the entry.
func exportSide(at string, id command.ID, after *counters) *pb.AuditAccount {
	return &pb.AuditAccount{
		Path: at, Index: id.Index, Counter: id.Counter,
		DebitsPending: after.debitsPending.Format(0), DebitsPosted: after.debitsPosted.Format(0),
		CreditsPending: after.creditsPending.Format(0), CreditsPosted: after.creditsPosted.Format(0),
	}
}
