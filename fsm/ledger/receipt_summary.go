package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// maxSummaryAccounts limits the accounts in a summary receipt.
const maxSummaryAccounts = 2048

// Summary adds up payments and refunds for receipts that cover more than one hold. Such a receipt lists
// one total per account, so it does not grow with the number of payments. The zero value is ready to use.
type Summary struct {
	assets map[string]*assetSummary
	// codes holds the keys of the assets map, sorted.
	codes []string
}

type assetSummary struct {
	payers, payees accountTotals
	total          big.Int
}

// accountTotals holds a net amount per account, and remembers the order in which accounts were added.
type accountTotals struct {
	accounts []command.ID
	totals   map[command.ID]*big.Int
}

func (t *accountTotals) add(account command.ID, amount *big.Int) {
	if t.totals == nil {
		t.totals = make(map[command.ID]*big.Int)
	}
	if t.totals[account] == nil {
		t.accounts, t.totals[account] = append(t.accounts, account), new(big.Int)
	}
	t.totals[account].Add(t.totals[account], amount)
}

// AddPayment counts an amount that one account paid to another.
func (s *Summary) AddPayment(payer, payee command.ID, asset string, amount money.Amount) {
	s.add(payer, payee, asset, amount.Big())
}

// AddRefund counts an amount that a payer got back from a payee.
func (s *Summary) AddRefund(payer, payee command.ID, asset string, amount money.Amount) {
	s.add(payer, payee, asset, new(big.Int).Neg(amount.Big()))
}

func (s *Summary) add(payer, payee command.ID, asset string, amount *big.Int) {
	if s.assets == nil {
		s.assets = make(map[string]*assetSummary)
	}
	if s.assets[asset] == nil {
		s.assets[asset], s.codes = new(assetSummary), append(s.codes, asset)
		slices.Sort(s.codes)
	}
	a := s.assets[asset]
	a.payers.add(payer, amount)
	a.payees.add(payee, amount)
	a.total.Add(&a.total, amount)
}

// Accounts returns the accounts that the receipts would name.
func (s *Summary) Accounts(r kv.Reader) (all []path.Path) {
	for _, asset := range s.codes {
		for _, id := range slices.Concat(s.assets[asset].payers.accounts, s.assets[asset].payees.accounts) {
			all = append(all, accountOf(r, id).path)
		}
	}
	return all
}

// Issue issues one receipt per asset, sorted by asset code, and returns the receipts' ids. Each id begins
// with prefix, which must contain "#" so that clients cannot take the id. If an identical receipt exists
// and the caller has access to it, Issue returns the existing id.
func (s *Summary) Issue(tx *command.Tx, prefix, description string) (ids []string, err error) {
	for _, asset := range s.codes {
		id, err := s.assets[asset].issue(tx, prefix, asset, description)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (a *assetSummary) issue(tx *command.Tx, prefix, asset, description string) (id string, err error) {
	if n := len(a.payers.accounts) + len(a.payees.accounts); n > maxSummaryAccounts {
		return "", fault.Exhausted.New("the receipt is too large: it would name %d accounts, and the limit is %d", n, maxSummaryAccounts)
	}
	return issueOnce(tx, prefix, a.terms(tx, asset, description))
}

// ReceiptLine is a line of a receipt. Its value must be printable ASCII, and must not name an account.
type ReceiptLine struct{ Key, Value string }

// IssueReceipt is like [Summary.Issue], but issues a single receipt with the given lines.
func IssueReceipt(tx *command.Tx, prefix string, lines []ReceiptLine) (id string, err error) {
	body := new(terms)
	for _, line := range lines {
		body.line(line.Key, line.Value)
	}
	return issueOnce(tx, prefix, body)
}

// issueOnce stores a receipt under an id derived from its content, unless that receipt already exists. A
// caller without access to the existing receipt gets its own copy, under a different id.
func issueOnce(tx *command.Tx, prefix string, body *terms) (id string, err error) {
	o := &operation{book: openBook(tx, 0)}
	id = summaryID(prefix, body, 0)
	earlier, exists := findDocument(tx, id)
	if exists && !o.related().toDocument(&earlier) {
		id = summaryID(prefix, body, partyOf(tx, tx.Caller.Principal).nodeID)
		_, exists = findDocument(tx, id)
	}
	if exists {
		return id, nil
	}
	return id, tx.Grow(func() (int, error) {
		o.current = stepContext{name: id, effective: tx.Time}
		t := o.beginDocument(receiptDocument)
		t.lines, t.accounts = append(t.lines, body.lines...), body.accounts
		o.storeStep(step{name: id, kind: "issue_receipt", hash: o.storeDocument(t)})
		tx.Note(&command.Note{What: "issue receipt " + id})
		return len(t.lines), nil
	})
}

// terms builds the receipt's body. It leaves out the issuer and the time, so that the same payments
// always produce the same id.
func (a *assetSummary) terms(r kv.Reader, asset, description string) *terms {
	scale, t := mustAsset(r, asset).scale, new(terms)
	addLines := func(key string, side *accountTotals) {
		for _, id := range side.accounts {
			t.line(key, string(accountOf(r, id).path)+" "+formatMinorUnits(side.totals[id], scale))
			t.linkAccount(id)
		}
	}
	t.line("asset", asset)
	t.line("captured", formatMinorUnits(&a.total, scale))
	t.description(description)
	addLines("from", &a.payers)
	addLines("paid", &a.payees)
	return t
}

// summaryID derives a receipt's id from its body. readerID is 0 for the original receipt, or the id of
// the principal for whom a copy is issued.
func summaryID(prefix string, body *terms, readerID uint64) string {
	sum := sha256.Sum256(strconv.AppendUint(slices.Clone(body.lines), readerID, 10))
	return prefix + "/" + hex.EncodeToString(sum[:12])
}

// formatMinorUnits formats a signed amount as a decimal. For example, -1250 at scale 2 is "-12.50".
func formatMinorUnits(n *big.Int, scale uint8) string {
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	return new(big.Rat).SetFrac(n, unit).FloatString(int(scale))
}
