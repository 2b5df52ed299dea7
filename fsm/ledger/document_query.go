package ledger

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxPageText limits the bytes of text in a page. The document that reaches the limit is still included.
const maxPageText = 1 << 20

// maySeeDocument admits every caller. showDocument reports a document as not found unless the caller has
// access to it.
func maySeeDocument(_ kv.Reader, req *pb.DocumentRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Anyone, Path: path.Root}}, checkLookupID(req.Id)
}

func showDocument(v *command.ReadView, req *pb.DocumentRequest) (*pb.DocumentResponse, error) {
	d, ok := findDocument(v, req.Id)
	if !ok {
		return showPaymentReceipt(v, req.Id)
	}
	names := redactorFor(v)
	if !relatedTo(v, &v.Caller, v.Time).toDocument(&d) || !names.showsDocument(&d) {
		return nil, noDocument(req.Id)
	}
	return describeDocument(v, names, &d), nil
}

// describeDocument converts a document to its API message, redacted for the caller. The serving node
// adds the signed note.
func describeDocument(v *command.ReadView, names *redactor, d *document) *pb.DocumentResponse {
	res := &pb.DocumentResponse{
		Id: d.name, Type: d.kind.String(), State: d.state(v, v.Time), Version: 1, Text: d.text, Hash: d.hash,
		Index: d.id.Index, UnixNanos: d.time,
	}
	if hidden := names.placeholders(d); len(hidden) > 0 {
		res.Text, res.Hash = redactDocument(d.text, hidden)
		res.Redacted = true
	}
	switch d.kind {
	case chequeDocument:
		c := mustCheque(v, d.name)
		res.Version, res.Uses, res.Cashed = c.version, c.used, c.cashed.Format(mustAsset(v, c.asset).scale)
	case invoiceDocument:
		i := mustInvoice(v, d.name)
		scale := mustAsset(v, i.asset).scale
		res.Version, res.Paid, res.Credited, res.Open = i.version, i.paid.Format(scale), i.credited.Format(scale), i.outstanding().Format(scale)
		res.Refunded, res.Overpaid = i.refunded.Format(scale), i.overpaid().Format(scale)
	}
	return res
}

func maySeeDocuments(_ kv.Reader, req *pb.DocumentsRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if req.Invoices == nil {
		return mayList(req.Account, req.Under)
	}
	if req.Account != "" || req.Under != "" {
		return nil, fault.Invalid.New("the invoices filter cannot be combined with the account or under filter")
	}
	return needs(command.Anyone, path.Root), nil
}

// listDocuments returns a page of an account's documents, oldest first. A request can instead select
// invoices, or a subtree.
func listDocuments(v *command.ReadView, req *pb.DocumentsRequest) (*pb.DocumentsResponse, error) {
	if req.Invoices != nil {
		return listInvoices(v, req)
	}
	if req.Under != "" {
		return listDocumentsUnder(v, req)
	}
	a, _, err := readAccount(v, req.Account)
	if err != nil {
		return nil, err
	}
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	after, err := documentsAfter(v, &a, req.Cursor)
	if err != nil {
		return nil, err
	}
	res := &pb.DocumentsResponse{}
	names := redactorFor(v)
	var size, scanned int
	for d := range documentsByAccount.Scan(v, a.id, after, false) {
		scanned++
		if scanned > maxHiddenScan {
			return nil, fault.Exhausted.New("the search stopped after %d documents of account %s, because you lack permission to see most of them", maxHiddenScan, a.path)
		}
		if !names.showsDocument(&d) {
			continue
		}
		if n := len(res.Documents); n == limit || size >= maxPageText {
			res.Cursor = res.Documents[n-1].Id
			break
		}
		res.Documents = append(res.Documents, describeDocument(v, names, &d))
		size += len(d.text)
	}
	return res, nil
}

// documentsAfter parses a cursor, which is the id of the last document on the previous page.
func documentsAfter(r kv.Reader, acct *account, cursor string) (kv.Key, error) {
	if cursor == "" {
		return nil, nil
	}
	d, ok := findDocument(r, cursor)
	if !ok || !slices.Contains(d.accounts, acct.id) {
		return nil, command.BadCursor(cursor)
	}
	return d.id, nil
}

// listDocumentsUnder returns a page of a subtree's documents, account by account. To avoid duplicates, a
// document is only listed under the first of its accounts that passes the filter. The cursor holds an
// account and the last document scanned for it.
func listDocumentsUnder(v *command.ReadView, req *pb.DocumentsRequest) (*pb.DocumentsResponse, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	at, after, err := parseDocumentsCursor(req.Cursor, under)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	res := &pb.DocumentsResponse{}
	names := redactorFor(v)
	filter := newAccountFilter(v, under)
	var size, scanned int
	readable := func(id command.ID) bool {
		a, exists := accounts.Get(v, id)
		return exists && filter.allows(&a)
	}
	list := func(p path.Path, after command.ID) (more bool) {
		a, _, err := findAccount(v, p)
		if err != nil || !readable(a.id) {
			return true
		}
		if scanned >= maxNodesPerPage {
			res.Cursor = after.String() + " " + string(p)
			return false
		}
		for d := range documentsByAccount.Scan(v, a.id, after, false) {
			if len(res.Documents) == limit || size >= maxPageText || scanned == maxHiddenScan {
				res.Cursor = after.String() + " " + string(p)
				return false
			}
			scanned++
			after = d.id
			if d.accounts[slices.IndexFunc(d.accounts, readable)] == a.id && names.showsDocument(&d) {
				res.Documents = append(res.Documents, describeDocument(v, names, &d))
				size += len(d.text)
			}
		}
		return true
	}
	if at != "" && !list(at, after) {
		return res, nil
	}
	for n := range tree.SubtreeBut(v, under, at, acl.BarrenFor(v, command.View, command.Read)) {
		scanned++
		if scanned > maxHiddenScan {
			return nil, fault.Exhausted.New("the search stopped after %d paths below %s, because you lack Read permission on most of them: use a narrower path", scanned, under)
		}
		if n.Kind == tree.Account && !list(n.Path, command.ID{}) {
			break
		}
	}
	return res, nil
}

func parseDocumentsCursor(s string, under path.Path) (at path.Path, after command.ID, err error) {
	if s == "" {
		return "", after, nil
	}
	id, account, _ := strings.Cut(s, " ")
	if at, err = parseAccountsCursor(account, under); err != nil || at == "" {
		return "", after, command.BadCursor(s)
	}
	after, err = parseCursor(id)
	return at, after, err
}
