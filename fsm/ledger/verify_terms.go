package ledger

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// readTerms checks a document's records against its text, whose hash has been verified.
func (c *verifier) readTerms(d *document) {
	text := termsOf(d.text)
	c.readNamedAccounts(d, text)
	c.readParties(d, text)
	switch d.kind {
	case chequeDocument:
		if record, ok := cheques.Get(c.v, kv.StringKey(d.name)); ok {
			c.compareTerms(d, text, c.termsOfCheque(&record))
		}
	case invoiceDocument:
		if record, ok := invoices.Get(c.v, kv.StringKey(d.name)); ok {
			c.compareTerms(d, text, c.termsOfInvoice(&record))
		}
	}
}

// term is one "key: value" line of a document.
type term struct{ key, value string }

// termsOf parses a document's lines, skipping the header.
func termsOf(text string) (all []term) {
	_, text, _ = strings.Cut(text, "\n")
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		all = append(all, term{key, value})
	}
	return all
}

// valueOf returns the value of the first term with the key, or "".
func valueOf(all []term, key string) string {
	for _, t := range all {
		if t.key == key {
			return t.value
		}
	}
	return ""
}

// The keys of the lines that name accounts, and of the lines that name principals. The "payer" line can
// name either.
var (
	accountKeys = []string{"account", "receivable", "revenue", "debit", "credit", "broker_debit", "broker_credit", "paid", "from"}
	partyKeys   = []string{"by", "recipient", "delegate"}
)

const payerKey = "payer"

// readNamedAccounts checks that a document's list of accounts matches its text. An invoice's payer is
// allowed to be missing from the list: see payerTerm.
func (c *verifier) readNamedAccounts(d *document, text []term) {
	var named, listed []path.Path
	for _, t := range text {
		at, _, _ := strings.Cut(t.value, " ")
		if slices.Contains(accountKeys, t.key) || t.key == payerKey && Accounts.Covers(path.Path(at)) {
			named = append(named, path.Path(at))
		}
	}
	for _, id := range d.accounts {
		at := c.pathOf(id)
		listed = append(listed, at)
		if !slices.Contains(named, at) || !id.Before(d.id) {
			c.report("document %s: it is indexed under account %s (%s), which its text does not name", fault.Quote(d.name), at, id.String())
		}
	}
	for _, at := range named {
		if !slices.Contains(listed, at) && string(at) != valueOf(text, payerKey) {
			c.report("document %s: its text names account %s, but it is not indexed under that account", fault.Quote(d.name), at)
		}
	}
}

// pathOf returns the path of an existing or removed account, or "" if it is unknown.
func (c *verifier) pathOf(id command.ID) path.Path {
	a, ok := accounts.Get(c.v, id)
	if !ok {
		a, _ = goneAccounts.Get(c.v, id)
	}
	return a.path
}

// readParties checks that a document's parties match its text, and were not created after it.
func (c *verifier) readParties(d *document, text []term) {
	var named []path.Path
	for _, t := range text {
		if slices.Contains(partyKeys, t.key) || t.key == payerKey && !Accounts.Covers(path.Path(t.value)) {
			named = append(named, path.Path(t.value))
		}
	}
	same := slices.EqualFunc(d.parties, named, func(p party, at path.Path) bool { return p.path == at && tree.IndexOfBirth(p.nodeID) <= d.id.Index })
	if !same {
		c.report("document %s: its record has the principals %s, but its text names %s", fault.Quote(d.name), formatParties(d.parties), named)
		return
	}
	switch d.kind {
	case receiptDocument:
		c.readDelegate(d, valueOf(text, "hold"))
	case chequeDocument:
		c.readPartiesOfCheque(d)
	}
}

// readDelegate compares a receipt's second party with its hold's delegate. The first party is the author.
func (c *verifier) readDelegate(d *document, hold string) {
	h, ok := findHold(c.v, hold)
	if ok && len(d.parties) > 1 && !h.delegate.matchesSigned(d.parties[1]) {
		c.report("document %s: its record has the principals %s, but the delegate of its hold is %s", fault.Quote(d.name), formatParties(d.parties), formatParties([]party{h.delegate}))
	}
}

func (c *verifier) readPartiesOfCheque(d *document) {
	record, ok := cheques.Get(c.v, kv.StringKey(d.name))
	if !ok || len(d.parties) != 2 {
		return // reported by readCheques or readParties
	}
	author := d.parties[0]
	if record.writer.nodeID == 0 { // an operator, whether in the tree or not
		author.nodeID = 0
	}
	if stored := []party{record.writer, record.recipient}; !slices.Equal(stored, []party{author, d.parties[1]}) {
		c.report("cheque %s: its writer and recipient are %s, but its document names %s", fault.Quote(d.name), formatParties(stored), formatParties(d.parties))
	}
}

// formatParties formats parties with their unique ids, for a finding.
func formatParties(all []party) string {
	var b strings.Builder
	for _, p := range all {
		b.WriteString(string(p.path) + "#" + strconv.FormatUint(p.nodeID, 10) + " ")
	}
	return strings.TrimSpace(b.String())
}

// compareTerms checks that the text has each term that was derived from the record.
func (c *verifier) compareTerms(d *document, text, record []term) {
	for _, t := range record {
		if inText := valueOf(text, t.key); inText != t.value {
			c.report("document %s: its text has %s %s, but its record has %s", fault.Quote(d.name), t.key, fault.Quote(inText), fault.Quote(t.value))
		}
	}
}

func (c *verifier) termsOfCheque(record *cheque) []term {
	return []term{
		{"account", string(c.pathOf(record.account))},
		{"asset", record.asset},
		{"resource", strconv.QuoteToASCII(record.resource)},
		{"ceiling", record.ceiling.Format(c.scaleOf(record.asset))},
		{"uses", strconv.FormatUint(uint64(record.uses), 10)},
		{"expires", calendar.Format(record.expires)},
	}
}

func (c *verifier) termsOfInvoice(record *invoice) []term {
	due := ""
	if record.due != 0 {
		due = calendar.Format(record.due)
	}
	return []term{
		{"receivable", string(c.pathOf(record.receivable))},
		{"revenue", string(c.pathOf(record.revenue))},
		{"asset", record.asset},
		{"total", record.total.Format(c.scaleOf(record.asset))},
		{"due", due},
	}
}
