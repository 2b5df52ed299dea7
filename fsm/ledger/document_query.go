package ledger

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxPageText is how many bytes of text a page of documents has, beyond which it
// ends with the document that reached it.
const maxPageText = 1 << 20

// maySeeDocument: everybody may ask. Who has no part in the document is told of
// none.
func maySeeDocument(_ kv.Reader, req *pb.DocumentRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Anyone, Path: path.Root}}, checkKnown(req.Id)
}

func showDocument(v *command.Reading, req *pb.DocumentRequest) (*pb.DocumentResponse, error) {
	d, ok := findDocument(v, req.Id)
	if !ok {
		return showPaymentReceipt(v, req.Id)
	}
	told := namesFor(v)
	if !relatedTo(v, &v.Caller, v.Time).toDocument(&d) || !told.isTold(&d) {
		return nil, noDocument(req.Id)
	}
	return describeDocument(v, told, &d), nil
}

// describeDocument gives all of a document but the note: that is signed by the
// node that is asked.
func describeDocument(v *command.Reading, told *names, d *document) *pb.DocumentResponse {
	res := &pb.DocumentResponse{
		Id: d.name, Type: d.kind.String(), State: d.state(v, v.Time), Version: 1, Text: d.text, Hash: d.hash,
		Index: d.id.Index, UnixNanos: d.time,
	}
	if hidden := told.hidden(d); len(hidden) > 0 {
		res.Text, res.Hash = redacted(d.text, hidden)
		res.Redacted = true
	}
	switch d.kind {
	case chequeDocument:
		c := mustCheque(v, d.name)
		res.Version, res.Uses, res.Cashed = c.version, c.used, c.cashed.Format(mustAsset(v, c.asset).scale)
	case invoiceDocument:
		i := mustInvoice(v, d.name)
		scale := mustAsset(v, i.asset).scale
		res.Version, res.Paid, res.Credited, res.Open = i.version, i.paid.Format(scale), i.credited.Format(scale), i.open().Format(scale)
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
		return nil, fault.Invalid.New("invoices cannot be combined with account or under")
	}
	return needs(command.Anyone, path.Root), nil
}

// listDocuments gives the documents that name an account, in the order in which
// they were made.
func listDocuments(v *command.Reading, req *pb.DocumentsRequest) (*pb.DocumentsResponse, error) {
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
	res, told, size, looks := &pb.DocumentsResponse{}, namesFor(v), 0, 0
	for d := range documentsByAccount.Scan(v, a.id, after, false) {
		if looks++; looks > maxHiddenLooked {
			return nil, fault.Exhausted.New("too few of %d documents of account %s are visible to the caller", maxHiddenLooked, a.path)
		}
		if !told.isTold(&d) {
			continue
		}
		if n := len(res.Documents); n == limit || size >= maxPageText {
			res.Cursor = res.Documents[n-1].Id
			break
		}
		res.Documents = append(res.Documents, describeDocument(v, told, &d))
		size += len(d.text)
	}
	return res, nil
}

// documentsAfter reads a cursor, which is the id of the last document of a page of
// the account.
func documentsAfter(r kv.Reader, of *account, cursor string) (kv.Key, error) {
	if cursor == "" {
		return nil, nil
	}
	d, ok := findDocument(r, cursor)
	if !ok || !slices.Contains(d.accounts, of.id) {
		return nil, command.BadCursor(cursor)
	}
	return d.id, nil
}

// listDocumentsUnder gives the documents of all accounts at and below a path, one account after
// the other. A document is listed with the first that it names of those that the caller may
// Read. A cursor is an account, and the last of its documents that was looked at.
func listDocumentsUnder(v *command.Reading, req *pb.DocumentsRequest) (*pb.DocumentsResponse, error) {
	under, err := underAccounts(req.Under)
	if err != nil {
		return nil, err
	}
	at, after, err := parseDocumentsCursor(req.Cursor, under)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	res, told, shown, size, looks := &pb.DocumentsResponse{}, namesFor(v), seenBy(v, under), 0, 0
	readable := func(id command.ID) bool {
		a, there := accounts.Get(v, id)
		return there && shown.may(&a)
	}
	list := func(p path.Path, after command.ID) (more bool) {
		a, _, err := findAccount(v, p)
		if err != nil || !readable(a.id) {
			return true
		}
		if looks >= maxNamesLooked {
			res.Cursor = after.String() + " " + string(p)
			return false
		}
		for d := range documentsByAccount.Scan(v, a.id, after, false) {
			if len(res.Documents) == limit || size >= maxPageText || looks == maxHiddenLooked {
				res.Cursor = after.String() + " " + string(p)
				return false
			}
			looks, after = looks+1, d.id
			if d.accounts[slices.IndexFunc(d.accounts, readable)] == a.id && told.isTold(&d) {
				res.Documents = append(res.Documents, describeDocument(v, told, &d))
				size += len(d.text)
			}
		}
		return true
	}
	if at != "" && !list(at, after) {
		return res, nil
	}
	for n := range tree.SubtreeBut(v, under, at, acl.BarrenFor(v, command.View, command.Read)) {
		if looks++; looks > maxHiddenLooked {
			return nil, fault.Exhausted.New("the caller may Read too few of %d names below %s: ask about a path below it", looks, under)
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
