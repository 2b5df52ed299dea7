package posting

import (
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// costCodeTag is the annotation by which a finance office knows an account.
const costCodeTag = "cost-code"

// CostCodeOf returns the cost code of an account, or of the nearest node above it that has one. Of a
// node's codes, the one that was added last applies.
func CostCodeOf(r kv.Reader, account project.Paying, now int64) string {
	p := account.Path
	id, _, _, _ := ledger.AccountAt(r, p) // a closed account has its id too
	if id != account.ID {                 // an account that has taken its path has a code of its own
		p = p.Parent()
	}
	for ; p != path.Root; p = p.Parent() {
		for _, text := range slices.Backward(tree.Texts(r, p)) {
			if text.Tag == costCodeTag && text.InForce(now) {
				return text.Text
			}
		}
	}
	return ""
}
