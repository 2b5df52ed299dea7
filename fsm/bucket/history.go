package bucket

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

var _ = loans.KeepHistory(kv.History[loan]{})

// PastLoan is a temporary key, or a batch of presigned URLs, as recorded in the history.
type PastLoan struct {
	ID         command.ID
	Borrower   tree.Ref
	Operations []command.Operation
	// AccessKeyID is set for a temporary key. URLs is the number of presigned URLs.
	AccessKeyID     string
	URLs            uint32
	Issued, Expires int64

	key loanKey
}

// LoansDuring returns the loans of a dataset that were valid at any log time from first to last, ordered by expiry.
// The reader must be a view from kv.Past.Ever.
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
			past := PastLoan{
				ID: l.id, Borrower: l.borrower, Operations: operations, AccessKeyID: l.accessKeyID, URLs: l.urls,
				Issued: l.issued, Expires: l.expires, key: l.loanKey,
			}
			if !yield(past) {
				return
			}
		}
	}
}

// LentAt returns when a loan was recorded. ok is false if the history does not go back that far.
func LentAt(v *kv.PastView, l PastLoan) (m kv.Moment, ok bool) { return loans.InsertedAt(v, l.key) }
