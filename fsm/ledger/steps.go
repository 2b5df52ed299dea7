package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file defines every kind of step. A new kind needs a definition here, and a field in pb.Step.

func defineMoves() {
	defineStep(stepDefinition[*pb.Transfer]{
		check:            checkTransferStep,
		apply:            (*operation).applyTransferStep,
		hasAccess:        func(o *operation, s *pb.Transfer) bool { return o.maySpendNear(payersOf(s)...) },
		maxEntries:       entriesAtMost,
		hasExtraAccounts: func(s *pb.Transfer) bool { return !isPlain(s) },
	})
	defineStep(stepDefinition[*pb.PlaceHold]{
		check:     checkPlace,
		apply:     (*operation).placeHold,
		hasAccess: func(o *operation, s *pb.PlaceHold) bool { return o.maySpendNear(s.Debit) },

		unrefundable: fault.Phrasef("a hold cannot be refunded: release it, or refund one of its captures"),
	})
	defineStep(stepDefinition[*pb.CaptureHold]{
		check:            checkCapture,
		apply:            (*operation).captureHold,
		hasAccess:        func(o *operation, s *pb.CaptureHold) bool { return o.hasHoldAccess(s.Hold) },
		indirectAccounts: func(r kv.Reader, s *pb.CaptureHold) []command.ID { return accountsOfHold(r, s.Hold) },
		maxEntries:       func(s *pb.CaptureHold) int { return 2 + 2*len(s.Shares) },
		hasExtraAccounts: func(s *pb.CaptureHold) bool { return len(s.Shares) > 0 },
	})
	defineStep(stepDefinition[*pb.ReleaseHold]{
		check:            checkRelease,
		apply:            (*operation).releaseHold,
		hasAccess:        func(o *operation, s *pb.ReleaseHold) bool { return o.hasHoldAccess(s.Hold) },
		indirectAccounts: func(r kv.Reader, s *pb.ReleaseHold) []command.ID { return accountsOfHold(r, s.Hold) },
	})
	defineStep(stepDefinition[*pb.ExtendHold]{
		check:            checkExtend,
		apply:            (*operation).extendHold,
		hasAccess:        func(o *operation, s *pb.ExtendHold) bool { return o.hasHoldAccess(s.Hold) },
		indirectAccounts: func(r kv.Reader, s *pb.ExtendHold) []command.ID { return accountsOfHold(r, s.Hold) },
	})
	defineStep(stepDefinition[*pb.Refund]{
		check:            checkRefund,
		apply:            (*operation).refund,
		hasAccess:        func(o *operation, s *pb.Refund) bool { return o.hasEntryAccess(s.Of) },
		indirectAccounts: func(r kv.Reader, s *pb.Refund) []command.ID { return accountsOfFirstEntry(r, s.Of) },
		unrefundable:     fault.Phrasef("a refund cannot be refunded: make a new transfer instead"),
	})
	defineStep(stepDefinition[*pb.Exchange]{
		check:        checkExchange,
		apply:        (*operation).exchange,
		hasAccess:    func(o *operation, s *pb.Exchange) bool { return o.maySpendNear(s.Debit, s.BrokerDebit) },
		unrefundable: fault.Phrasef("an exchange cannot be refunded: make an exchange in the opposite direction"),
	})
}

func defineDocuments() {
	defineStep(stepDefinition[*pb.WriteCheque]{
		check:     checkWriteCheque,
		apply:     (*operation).writeCheque,
		hasAccess: func(o *operation, s *pb.WriteCheque) bool { return o.maySpendNear(s.Account) },
	})
	defineStep(stepDefinition[*pb.CashCheque]{
		check:            checkCashCheque,
		apply:            (*operation).cashCheque,
		hasAccess:        func(o *operation, s *pb.CashCheque) bool { return o.hasDocumentAccess(s.Cheque) },
		indirectAccounts: func(r kv.Reader, s *pb.CashCheque) []command.ID { return accountsOfCheque(r, s.Cheque) },
	})
	defineStep(stepDefinition[*pb.CancelCheque]{
		check:            checkCancelCheque,
		apply:            (*operation).cancelCheque,
		hasAccess:        func(o *operation, s *pb.CancelCheque) bool { return o.hasDocumentAccess(s.Cheque) },
		indirectAccounts: func(r kv.Reader, s *pb.CancelCheque) []command.ID { return accountsOfCheque(r, s.Cheque) },
	})
	defineStep(stepDefinition[*pb.IssueInvoice]{
		check:            checkIssueInvoice,
		apply:            (*operation).issueInvoice,
		hasAccess:        func(o *operation, s *pb.IssueInvoice) bool { return o.maySpendNear(s.Receivable) },
		hasExtraAccounts: func(s *pb.IssueInvoice) bool { return s.Payer != "" },
		unrefundable:     fault.Phrasef("an invoice cannot be refunded: void it, or credit the outstanding amount"),
	})
	defineStep(stepDefinition[*pb.PayInvoice]{
		check:            checkPayInvoice,
		apply:            (*operation).payInvoice,
		hasAccess:        func(o *operation, s *pb.PayInvoice) bool { return o.maySpendNear(s.Debit) },
		indirectAccounts: func(r kv.Reader, s *pb.PayInvoice) []command.ID { return accountsOfInvoice(r, s.Invoice) },
		unrefundable:     fault.Phrasef("the payment of an invoice cannot be refunded: credit the outstanding amount, or transfer the money back"),
	})
	defineStep(stepDefinition[*pb.CreditInvoice]{
		check:            checkCreditInvoice,
		apply:            (*operation).creditInvoice,
		hasAccess:        func(o *operation, s *pb.CreditInvoice) bool { return o.hasDocumentAccess(s.Invoice) },
		indirectAccounts: func(r kv.Reader, s *pb.CreditInvoice) []command.ID { return accountsOfInvoice(r, s.Invoice) },
		unrefundable:     fault.Phrasef("a credit note cannot be refunded: issue a new invoice instead"),
	})
	defineStep(stepDefinition[*pb.VoidInvoice]{
		check:            checkVoidInvoice,
		apply:            (*operation).voidInvoice,
		hasAccess:        func(o *operation, s *pb.VoidInvoice) bool { return o.hasDocumentAccess(s.Invoice) },
		indirectAccounts: func(r kv.Reader, s *pb.VoidInvoice) []command.ID { return accountsOfInvoice(r, s.Invoice) },
		unrefundable:     fault.Phrasef("the voiding of an invoice cannot be refunded: issue a new invoice instead"),
	})
	defineStep(stepDefinition[*pb.IssueReceipt]{
		check:            checkIssueReceipt,
		apply:            (*operation).issueReceipt,
		hasAccess:        func(o *operation, s *pb.IssueReceipt) bool { return o.hasHoldAccess(s.Hold) },
		indirectAccounts: func(r kv.Reader, s *pb.IssueReceipt) []command.ID { return accountsOfHold(r, s.Hold) },
	})
}
