package ledger

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// hasAccess reports whether the caller has access to a step. Depending on its kind, that means Spend on
// its paying accounts, or access to the hold, document or payment that it refers to. A caller without
// access can learn that an id is taken, but not what it was used for.
func (o *operation) hasAccess(s *pb.Step) bool {
	if o.tx.Caller.Operator {
		return true
	}
	kind, body := kindOf(s)
	return kind.hasAccess(o, body)
}

// related returns the op's cache of the caller's access to accounts, holds and documents.
func (o *operation) related() *related {
	if o.relation == nil {
		o.relation = relatedTo(o.tx, &o.tx.Caller, o.tx.Time)
	}
	return o.relation
}

// maySpendNear reports whether the caller has Spend on all the paths. For a removed account, it checks
// the nearest existing ancestor.
func (o *operation) maySpendNear(all ...string) bool {
	for _, s := range all {
		p, err := accountPath(s)
		if err != nil || o.may(command.Spend, tree.Nearest(o.tx, p).Path) != nil {
			return false
		}
	}
	return true
}

func (o *operation) hasHoldAccess(name string) bool {
	h, ok := findHold(o.tx, name)
	if !ok {
		return o.hasAccessToCreatingStep(name, "hold", "cash_cheque")
	}
	return o.related().toHold(&h)
}

// hasAccessToCreatingStep handles a reference to an object that does not exist yet, because this op
// would create it. It reports whether the op's step with that id has one of the given kinds, and the
// caller has access to it.
func (o *operation) hasAccessToCreatingStep(name string, kinds ...string) bool {
	for _, s := range o.steps {
		if kind, body := kindOf(s); kind != nil && body.GetId() == name {
			return slices.Contains(kinds, kind.name) && o.hasAccess(s)
		}
	}
	return false
}

func (o *operation) hasDocumentAccess(name string) bool {
	if _, ok := findDocument(o.tx, name); !ok {
		return o.hasAccessToCreatingStep(name, "write_cheque", "issue_invoice")
	}
	_, err := o.visibleDocument(name)
	return err == nil
}

// invoiceRefundRetryFormat is the format from which an op that pays an invoice, and fails to refund that
// payment, gets the same refusal when it is retried. Before, it is only told that its id was used.
const invoiceRefundRetryFormat = 5

func (o *operation) hasEntryAccess(name string) bool {
	access := o.accessToStep(name)
	if access != nil {
		return access.visible
	}
	refundable := []string{transferKind, "capture", "cash_cheque"}
	if o.tx.Format >= invoiceRefundRetryFormat {
		refundable = append(refundable, "pay_invoice")
	}
	return o.hasAccessToCreatingStep(name, refundable...)
}
