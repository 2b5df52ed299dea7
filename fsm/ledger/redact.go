package ledger

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// redactor hides the accounts and principals that the reader of a response may not View, and any free
// text that could reveal them. It extends acl.Names to the ledger's records.
type redactor struct {
	*acl.Names
	reader *command.Caller
	state  kv.Reader
}

// redactorFor returns a redactor for the caller of a query.
func redactorFor(v *command.ReadView) *redactor { return newRedactor(v, &v.Caller, v.Time) }

func newRedactor(state kv.Reader, reader *command.Caller, now int64) *redactor {
	return &redactor{acl.NamesFor(state, reader, now), reader, state}
}

// account returns an account's path, or a placeholder if it is hidden. There is one placeholder per
// asset, so that each path in the reader's books still holds a single asset, and the books balance.
func (r *redactor) account(a *account) string {
	if r.Known(a.path) {
		return string(a.path)
	}
	return r.Of(a.path) + "/" + a.asset
}

// text returns a description, or "" if any of the accounts that it is about is hidden. Free text could
// reveal an account's name or purpose.
func (r *redactor) text(s string, about ...*account) string {
	for _, a := range about {
		if !r.Known(a.path) {
			return ""
		}
	}
	return s
}

// placeholders maps each hidden path in a document to its replacement.
//
// Nothing is hidden from the author of a cheque, invoice or exchange, who supplied all its paths, or
// from a cheque's recipient, who needs the text as it was signed. Receipts and refunds can name accounts
// that even their author may not View.
func (r *redactor) placeholders(d *document) map[string]string {
	authorKnowsAll := d.kind == chequeDocument || d.kind == invoiceDocument || d.kind == exchangeDocument
	for i, p := range d.parties {
		isAuthor := i == 0
		seesAll := (isAuthor && authorKnowsAll) || d.kind == chequeDocument
		if seesAll && p.isCaller(r.state, r.reader) {
			return nil
		}
	}
	hidden := make(map[string]string)
	for i, p := range d.parties {
		// A payer that did not exist, or was hidden from the issuer, is only text. See payerTerm.
		isUnlinkedPayer := d.kind == invoiceDocument && i == 1 && p.nodeID == 0
		if !isUnlinkedPayer && !r.Known(p.path) {
			hidden[string(p.path)] = r.Of(p.path)
		}
	}
	for _, id := range d.accounts {
		if a := accountOf(r.state, id); !r.Known(a.path) {
			hidden[string(a.path)] = r.account(&a)
		}
	}
	return hidden
}

// redactDocument replaces the hidden paths in a document's text, and blanks all quoted free text. It
// returns the new text and its hash.
func redactDocument(text string, hidden map[string]string) (shown, hash string) {
	var b strings.Builder
	for line := range strings.Lines(text) {
		unquoted, quoted, hasQuote := strings.Cut(strings.TrimSuffix(line, "\n"), `"`)
		words := strings.Split(unquoted, " ")
		for i, word := range words {
			if placeholder, ok := hidden[word]; ok {
				words[i] = placeholder
			}
		}
		b.WriteString(strings.Join(words, " "))
		if hasQuote && quoted != "" {
			b.WriteString(`""`)
		}
		b.WriteByte('\n')
	}
	sum := sha256.Sum256([]byte(b.String()))
	return b.String(), hex.EncodeToString(sum[:])
}

// hash returns the hash of a document's redacted text, or the given hash if nothing is hidden from the
// reader.
func (r *redactor) hash(name, hash string) string {
	d, ok := findDocument(r.state, name)
	if !ok {
		return hash
	}
	if hidden := r.placeholders(&d); len(hidden) > 0 {
		_, hash = redactDocument(d.text, hidden)
	}
	return hash
}

// showsDocument reports whether queries return a document that the reader has access to. Only invoices
// are restricted further: the reader must be the issuer, or be able to View the receivable or the
// revenue account. Being named as the payer is not enough.
func (r *redactor) showsDocument(d *document) bool {
	if d.kind != invoiceDocument || d.parties[0].isCaller(r.state, r.reader) {
		return true
	}
	i := mustInvoice(r.state, d.name)
	receivable, revenue := accountOf(r.state, i.receivable), accountOf(r.state, i.revenue)
	return r.Known(receivable.path) || r.Known(revenue.path)
}
