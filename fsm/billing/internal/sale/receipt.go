package sale

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// MayHaveReceipt validates a request for the receipt of a sale. IssueReceipt checks the permissions.
func MayHaveReceipt(req *pb.UsageReceiptRequest) ([]command.Need, error) {
	if req.Project != "" || req.Resource != "" || req.MonthUnixNanos != 0 {
		return nil, fault.Invalid.New("a receipt is either for a sale or for a month: with an id, leave out the project, the resource and the month")
	}
	if _, err := parseID(req.Id); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// IssueReceipt issues a receipt for a sale as it was finished. The receipt names no accounts, because the user and the
// service may not be allowed to View them.
func IssueReceipt(tx *command.Tx, text string) (*pb.UsageReceiptResponse, error) {
	id, _ := parseID(text)
	s, exists := find(tx, id)
	if !exists || !s.concernsCaller(tx) && !GetsAllReceipts(tx) {
		return nil, notFound(id)
	}
	if s.state != finished {
		return nil, fault.Conflict.New("%s is %s: only a finished sale has a receipt", id, stateNames[s.state]).With("id", text)
	}
	if !s.hasRecord(tx) || s.wasVoided(tx) {
		return nil, fault.Conflict.New("%s has been voided, so it has no receipt", id).With("id", text)
	}
	lines := []ledger.ReceiptLine{
		{Key: "sale", Value: id.String()},
		{Key: "user", Value: string(s.user.Path)},
		{Key: "project", Value: string(s.project.Path)},
		{Key: "resource", Value: string(s.resource.Path)},
		{Key: "plan", Value: s.plan},
		{Key: "started", Value: calendar.Format(s.started)},
	}
	for _, m := range s.used {
		lines = append(lines, ledger.ReceiptLine{Key: "used", Value: m.Quantity + " " + m.Name})
	}
	lines = append(lines,
		ledger.ReceiptLine{Key: "asset", Value: s.asset},
		ledger.ReceiptLine{Key: "cost", Value: formatParts(s.cost, s.scale)},
		ledger.ReceiptLine{Key: "captured", Value: s.paid.Format(s.scale)},
	)
	document, err := ledger.IssueReceipt(tx, "sale#receipt", lines)
	return &pb.UsageReceiptResponse{Index: tx.Index, Documents: []string{document}}, err
}

func (s *sale) concernsCaller(tx *command.Tx) bool {
	isUser := tree.RefTo(tx, tx.Caller.Principal).NodeID == s.user.NodeID
	return isUser || tx.Caller.Operator || hasPermission(tx, command.Meter, s.resource) || hasPermission(tx, command.Admin, s.project)
}

const auditorReceiptFormat = 6

// GetsAllReceipts reports whether the caller is an auditor, who may get any receipt. This needs its own check, because
// the auditor's role normally applies only to queries, and issuing a receipt is a command.
func GetsAllReceipts(tx *command.Tx) bool {
	return tx.Format >= auditorReceiptFormat && acl.MayOne(tx, &tx.Caller, tx.Time, command.Audit)(path.Root)
}
