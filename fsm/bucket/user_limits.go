package bucket

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/tree"
)

var loanLimit = userlimit.Define(userlimit.Limit{
	Name: "dataset-keys", What: "unexpired dataset keys and URL batches", Default: maxLoansOfPrincipal,
	Remedy: "reuse a key, wait until some expire",
})

func init() {
	userlimit.Count(loans, userlimit.Meter[loan]{Uses: func(_ kv.Reader, l *loan) (userlimit.User, []userlimit.Use) {
		return userlimit.User(l.borrower), []userlimit.Use{{Limit: loanLimit, Amount: 1}}
	}})
}

// isAtLoanLimit reports whether the caller has reached the limit on loans.
func isAtLoanLimit(tx *command.Tx) bool {
	if tx.Format >= userlimit.Format {
		return loanLimit.Reached(tx, userlimit.User(tree.RefTo(tx, tx.Caller.Principal)))
	}
	c, _ := loanCounts.Get(tx, kv.StringKey(tx.Caller.Principal))
	return c.count >= maxLoansOfPrincipal
}
