package bucket

import (
	"iter"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
)

var _ = loans.KeepHistory(kv.History[loan]{})

// PastLoan is a key, or a batch of presigned URLs, that was lent.
type PastLoan struct {
	ID         command.ID
	Borrower   tree.Ref
	Operations []command.Operation
	// AccessKeyID is that of a key, and URLs counts presigned URLs.
	AccessKeyID     string
	URLs            uint32
	Issued, Expires int64

	key loanKey
}

// LoansDuring returns the loans of a dataset that were valid at some log time from first to
// last, in the order of their expiry. The reader is a view of kv.Past.Ever.
func LoansDuring(r kv.Reader, dataset uint64, first, last int64) iter.Seq[PastLoan] {
	return func(yield func(PastLoan) bool) {
		for l := range loans.Between(r, loanKey{dataset: dataset, expires: first + 1}, loanKey{dataset: dataset + 1}) {
			if l.expires > last+2*MaxLoanLifetime { // all later ones were issued after the period
				return
			}
			if l.issued > last {
				continue
			}
			operations, _ := ParseOperations(l.operations)
			if !yield(PastLoan{l.id, l.borrower, operations, l.accessKeyID, l.urls, l.issued, l.expires, l.loanKey}) {
				return
			}
		}
	}
}

// LentAt returns when a loan was recorded, if the history goes back so far.
func LentAt(v *kv.PastView, l PastLoan) (m kv.Moment, ok bool) { return loans.InsertedAt(v, l.key) }
