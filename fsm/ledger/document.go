package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// A document is the permanent record of a cheque, invoice, receipt, refund or exchange. Its text is
// hashed and signed, so it has a canonical form: ASCII lines that each end with a newline. The first
// line is "acquired TYPE v1". The others are "key: value", with these keys in this order:
//
//	all         id, time, by; effective, if the step is backdated
//	cheque      account, asset, recipient, resource, ceiling, uses, expires, [description]
//	invoice     receivable, revenue, asset, [payer], total, [due], [description],
//	            for each line: line
//	receipt     hold, debit, credit, asset, [delegate], held, captured, released, expired,
//	            remaining, [description], for each account that was paid: paid,
//	            for each entry: entry
//	            A receipt for several holds or bills has: asset, captured, description,
//	            for each account that paid: from, for each that was paid: paid
//	            A receipt for an invoice's payment has no by, and: invoice, invoice_hash, debit,
//	            [credit], [revenue], asset, amount
//	refund      of, debit, credit, asset, amount, [description]
//	exchange    debit, broker_credit, given_asset, given, broker_debit, credit, got_asset,
//	            got, rate, remainder, [description]
//
// Keys in brackets are optional. Keys are named after the fields of the API, and "by" is the principal
// that created the document. Times are RFC 3339 in UTC, with nine fractional digits unless all are 0.
// Amounts have all the decimal places of their asset. Free text (resource, description) is quoted like
// a Go string. These values have their own formats:
//
//	line        AMOUNT "DESCRIPTION"
//	paid        ACCOUNT AMOUNT, in the order of each account's first payment
//	from        ACCOUNT AMOUNT, likewise. With "from", both are net of refunds
//	entry       INDEX.COUNTER TIME STEP ACCOUNT AMOUNT: the journal entry's id, effective
//	            time, step, payee and amount
//	rate        NUMERATOR/DENOMINATOR, as in the request
//	remainder   the amount lost to rounding, as a reduced fraction of a minor unit of
//	            got_asset, so that got + remainder = given * rate

// documentKind is the type of a document. The values are stored, so they must not change.
type documentKind uint8

const (
	chequeDocument documentKind = 1 + iota
	invoiceDocument
	receiptDocument
	refundDocument
	exchangeDocument
)

var documentKinds = [...]string{
	chequeDocument: "cheque", invoiceDocument: "invoice", receiptDocument: "receipt",
	refundDocument: "refund", exchangeDocument: "exchange",
}

func (k documentKind) String() string { return documentKinds[k] }

// document is the immutable record of a document. The changing state of a cheque or an invoice is in a
// separate table.
type document struct {
	id command.ID
	// name is the id of the step that created the document.
	name string
	kind documentKind
	// time is the log time in nanoseconds.
	time int64
	text string
	// hash is the SHA-256 of text, in hexadecimal.
	hash string
	// accounts lists the document's accounts without duplicates, and parties its principals in the order
	// of their lines. They determine who may see it.
	accounts []command.ID
	parties  []party
}

func (d *document) fields(f kv.Fields) kv.Fields {
	f = f.With(d.id.Fields).Text(&d.name).Uint8((*uint8)(&d.kind)).Int(&d.time).Text(&d.text, &d.hash)
	f = kv.List(f, &d.accounts, maxDocumentAccounts, (*command.ID).Fields)
	return kv.List(f, &d.parties, maxDocumentParties, (*party).fields)
}

var (
	documents = kv.NewTable(&Schema, "ledger/document", (*document).fields,
		func(d document) command.ID { return d.id }, 0)

	documentsByName = kv.NewUnique(&Schema, documents, "ledger/document_by_name",
		func(d document) kv.StringKey { return kv.StringKey(d.name) })

	documentsByAccount = kv.NewIndex(&Schema, documents, "ledger/document_by_account", func(d document, add func(command.ID)) {
		for _, id := range d.accounts {
			add(id)
		}
	})
)

// Limits on a document's lists. They bound the work of decoding a corrupt record.
const (
	maxDocumentAccounts = maxSummaryAccounts
	maxDocumentParties  = 4
)

func findDocument(r kv.Reader, name string) (document, bool) {
	return documentsByName.Find(r, kv.StringKey(name))
}

// state returns the document's state at a log time, such as "open". Only cheques and invoices change
// state.
func (d *document) state(r kv.Reader, now int64) string {
	switch d.kind {
	case chequeDocument:
		c := mustCheque(r, d.name)
		return c.state(now)
	case invoiceDocument:
		i := mustInvoice(r, d.name)
		return i.state(now)
	}
	return finalState
}

// findDocument looks up a document through the op's cache, which is safe because documents are
// immutable.
func (o *operation) findDocument(name string) (document, bool) {
	d, ok := o.documents[name]
	if ok {
		return d, true
	}
	d, ok = findDocument(o.tx, name)
	if !ok {
		return d, false // not cached, because a later step of this op may create it
	}
	if o.documents == nil {
		o.documents = make(map[string]document)
	}
	o.documents[name] = d
	return d, true
}

// visibleDocument returns a document that the caller has access to. Any other is reported as not found.
func (o *operation) visibleDocument(name string) (document, error) {
	d, ok := o.findDocument(name)
	if !ok || !o.related().toDocument(&d) {
		return d, noDocument(name)
	}
	return d, nil
}

// mustHaveKind rejects a document of another type. The fault reveals the type, so check the caller's
// access first.
func (d *document) mustHaveKind(kind documentKind) error {
	if d.kind != kind {
		return fault.Invalid.New("document %s has the type %s, but the type %s is required", d.name, d.kind, kind).With("document", d.name)
	}
	return nil
}

// mayOnDocumentAccount checks a permission on one of a document's accounts. The caller may see the
// document without having View on that account, and then gets a Denied fault that omits the path.
func (o *operation) mayOnDocumentAccount(d *document, operation command.Operation, account path.Path) error {
	err := o.may(operation, account)
	if err != nil && fault.KindOf(err) == fault.NotFound {
		err = fault.Denied.New("%s does not have %s permission on the account of document %s", o.tx.Caller.Principal, operation, d.name).With("document", d.name)
	}
	return err
}

// terms builds the text of a document, line by line.
type terms struct {
	document
	lines []byte
}

// newTerms starts a document with the header that all types share.
func newTerms(kind documentKind, name string, time int64) *terms {
	t := &terms{document: document{name: name, kind: kind, time: time}}
	t.lines = append(t.lines, "acquired "+kind.String()+" v1\n"...)
	t.line("id", name)
	t.line("time", calendar.Format(time))
	return t
}

// beginDocument starts the document of the current step, with the caller as its first party.
func (o *operation) beginDocument(kind documentKind) *terms {
	t := newTerms(kind, o.current.name, o.tx.Time)
	t.party("by", partyOf(o.tx, o.tx.Caller.Principal))
	if o.current.effective != o.tx.Time {
		t.line("effective", calendar.Format(o.current.effective))
	}
	return t
}

func (t *terms) line(key, value string) {
	t.lines = append(t.lines, key...)
	t.lines = append(t.lines, ": "...)
	t.lines = append(t.lines, value...)
	t.lines = append(t.lines, '\n')
}

// account writes a line with an account's path, and adds the account to the document's list.
func (t *terms) account(key string, a *account) {
	t.line(key, string(a.path))
	t.linkAccount(a.id)
}

func (t *terms) linkAccount(id command.ID) {
	if !slices.Contains(t.accounts, id) {
		t.accounts = append(t.accounts, id)
	}
}

// party writes a line with a principal's path, and adds the principal to the document's parties.
func (t *terms) party(key string, p party) {
	t.line(key, string(p.path))
	t.parties = append(t.parties, p)
}

// description writes the description line, unless the text is empty.
func (t *terms) description(s string) {
	if s != "" {
		t.line("description", strconv.QuoteToASCII(s))
	}
}

// finish sets the id, the text and the hash.
func (t *terms) finish(id command.ID) {
	sum := sha256.Sum256(t.lines)
	t.id = id
	t.text = string(t.lines)
	t.hash = hex.EncodeToString(sum[:])
}

// storeDocument finishes and stores a document, and returns its hash.
func (o *operation) storeDocument(t *terms) string {
	t.finish(o.tx.NewID())
	documents.Insert(o.tx.Tx, t.document)
	return t.hash
}

// checkHash requires a SHA-256 hash in lower-case hexadecimal.
func checkHash(s string) error {
	sum, err := hex.DecodeString(s)
	if err != nil || len(sum) != sha256.Size || hex.EncodeToString(sum) != s {
		return fault.Invalid.New("invalid hash %s: it must be %d characters of 0-9 and a-f", fault.Quote(s), 2*sha256.Size)
	}
	return nil
}

// mustHaveHash returns a conflict unless the document has the hash that the caller expects.
func (d *document) mustHaveHash(hash string) error {
	if hash != d.hash {
		return fault.Conflict.New("the given hash does not match document %s", d.name).With("document", d.name)
	}
	return nil
}

// mustHaveState returns a conflict unless the document's current state is one of those allowed.
func (d *document) mustHaveState(current string, allowed ...string) error {
	if slices.Contains(allowed, current) {
		return nil
	}
	return fault.Conflict.New("%s %s is %s", d.kind, d.name, current).With("document", d.name).With("state", current)
}

// checkAccountField validates an account path, and names the request's field in the error.
func checkAccountField(field, s string) error {
	_, err := accountPath(s)
	return fault.In(field, err)
}
