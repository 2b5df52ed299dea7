package posting

import (
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// costCodeTag is the annotation by which a finance office knows an account.
const costCodeTag = "cost-code"

// closingCodeFormat gives a posting without a cost code the one that is in force when its file closes.
const closingCodeFormat = 6

// maxCodedAtOnce bounds the postings that SupplyCostCodes holds in memory.
const maxCodedAtOnce = 16

// CostCodeOf returns the cost code of an account, or of the nearest node above it that has one. Of a
// node's codes, the one that was added last applies.
func CostCodeOf(r kv.Reader, account project.Paying, now int64) string {
	p := account.Path
	id, _, _, _ := ledger.AccountAt(r, p) // a closed account has its id too
	if id != account.ID {                 // the code at this path belongs to a newer account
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

// SupplyCostCodes fills in the missing cost codes of the next postings in the monthly file that is closing. It reports
// whether it has reached the last posting. The caller must store the Files.
func (files *Files) SupplyCostCodes(tx *command.Tx) (done bool) {
	if tx.Format < closingCodeFormat {
		return true
	}
	var coded []Posting
	examined := 0
	done = true
	for p := range InFile(tx, files.FirstOpen, files.Closing.uncoded) {
		if len(coded) == maxCodedAtOnce || examined > 0 && schema.StepDone(tx) {
			next := p.Key()
			files.Closing.uncoded = Key{project: next.project, hash: next.hash}
			done = false
			break
		}
		examined++
		if p.supplyCostCode(tx, tx.Time) {
			coded = append(coded, p)
		}
	}
	for _, p := range coded {
		Table.Put(tx.Tx, p)
	}
	return done
}

// PreviewCostCode gives a posting of an open file the code that it would get if the file closed now.
func (p *Posting) PreviewCostCode(v *command.ReadView) {
	files, started := LoadFiles(v)
	if started && p.FileMonth >= files.FirstOpen {
		p.supplyCostCode(v, v.Time)
	}
}

func (p *Posting) supplyCostCode(r kv.Reader, now int64) (changed bool) {
	if p.Account.Path == "" || p.CostCode != "" || p.closingCode != "" {
		return false
	}
	p.closingCode = CostCodeOf(r, p.Account, now)
	return p.closingCode != ""
}
