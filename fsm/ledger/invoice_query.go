package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// listInvoices returns a page of the invoices that the caller is allowed to see. Invoices are not indexed
// by principal, so it scans them all, at most maxScanned per page. A page can therefore be empty and
// still have a cursor.
func listInvoices(v *command.ReadView, req *pb.DocumentsRequest) (*pb.DocumentsResponse, error) {
	const maxScanned = 2000
	start, err := parseInvoiceCursor(v, req.Cursor)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit) // already validated
	res := &pb.DocumentsResponse{}
	names, access := redactorFor(v), relatedTo(v, &v.Caller, v.Time)
	scanned, size := 0, 0
	for inv := range invoices.From(v, start) {
		if len(res.Documents) == limit || scanned == maxScanned || size >= maxPageText {
			next, _ := findDocument(v, inv.name)
			res.Cursor = next.id.String()
			break
		}
		scanned++
		if req.Invoices.Unpaid && inv.outstanding().IsZero() {
			continue
		}
		doc, _ := findDocument(v, inv.name)
		size += len(doc.text)
		if req.Invoices.Mine && !isAddressee(v, &doc) {
			continue
		}
		if access.toDocument(&doc) && names.showsDocument(&doc) {
			res.Documents = append(res.Documents, describeDocument(v, names, &doc))
		}
	}
	return res, nil
}

// parseInvoiceCursor returns the name of the invoice at which a page starts. The cursor holds the
// document's numeric id rather than its name, because the invoice might be hidden from the caller.
func parseInvoiceCursor(r kv.Reader, cursor string) (kv.StringKey, error) {
	if cursor == "" {
		return "", nil
	}
	id, err := parseCursor(cursor)
	if err != nil {
		return "", err
	}
	d, ok := documents.Get(r, id)
	if !ok || d.kind != invoiceDocument {
		return "", command.BadCursor(cursor)
	}
	return kv.StringKey(d.name), nil
}

// isAddressee reports whether an invoice is addressed to the caller, or to an account on which the caller
// has Spend. It relies on the order that invoiceTerms uses: the parties are [issuer, payer] if the payer
// is a principal, and the accounts are [receivable, revenue, payer] if it is an account.
func isAddressee(v *command.ReadView, d *document) bool {
	if len(d.parties) > 1 {
		return d.parties[1].isCaller(v, &v.Caller)
	}
	if len(d.accounts) < 3 {
		return false
	}
	payer, exists := accounts.Get(v, d.accounts[2])
	return exists && acl.MayOne(v, &v.Caller, v.Time, command.Spend)(payer.path)
}
