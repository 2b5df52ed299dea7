package bucket

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// MaxLoanLifetime is the longest validity of a temporary key or presigned URL, in nanoseconds.
	MaxLoanLifetime = 12 * hour

	maxLoans            = 1_000_000
	maxLoansOfPrincipal = 10_000
	// prunedPerLoan is the number of expired loans that each new loan deletes, which keeps the table small.
	prunedPerLoan = 16
)

// loanOperations are the operations that a loan can grant.
var loanOperations = []command.Operation{command.Read, command.Write, command.Admin}

// loanKey orders the loans of a dataset by expiry.
type loanKey struct {
	dataset uint64
	expires int64
	id      command.ID
}

func (k loanKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(kv.AppendUint64Key(b, k.dataset), uint64(k.expires)))
}

// loan records temporary credentials for a dataset: one S3 key, or the presigned URLs of one call.
type loan struct {
	loanKey
	borrower    tree.Ref
	operations  []string
	accessKeyID string
	urls        uint32
	issued      int64
}

func (k *loanKey) fields(f kv.Fields) kv.Fields {
	return f.Uint(&k.dataset).Int(&k.expires).With(k.id.Fields)
}

func (l *loan) fields(f kv.Fields) kv.Fields {
	f = f.With(l.loanKey.fields, l.borrower.Fields).Texts(&l.operations, uint64(len(loanOperations)))
	return f.Text(&l.accessKeyID).Uint32(&l.urls).Int(&l.issued)
}

// loanCount counts the loans of one principal. The row for the root path counts all loans.
type loanCount struct {
	of    path.Path
	count int64
}

func (c *loanCount) fields(f kv.Fields) kv.Fields { return f.Path(&c.of).Int(&c.count) }

var (
	loans      = kv.NewTable(&Schema, "bucket/loan", (*loan).fields, func(l loan) loanKey { return l.loanKey }, 0)
	expiries   = kv.NewTable(&Schema, "bucket/loan-expiry", (*loanKey).fields, expiryKey, 0)
	loanCounts = kv.NewTable(&Schema, "bucket/loan-count", (*loanCount).fields, func(c loanCount) kv.StringKey { return kv.StringKey(c.of) }, 0)
)

// expiryKey orders the loans of all datasets by expiry.
func expiryKey(k loanKey) loanKey { return loanKey{expires: k.expires, id: k.id} }

// ParseOperations parses the operations of a loan, and returns them sorted and without duplicates. The default is Read.
func ParseOperations(names []string) ([]command.Operation, error) {
	if len(names) == 0 {
		return []command.Operation{command.Read}, nil
	}
	var operations []command.Operation
	for _, name := range names {
		o, err := command.ParseOperation(name)
		if err != nil || !slices.Contains(loanOperations, o) {
			return nil, fault.Invalid.New("operation %s is not allowed for temporary keys and URLs: use Read, Write or Admin", fault.Quote(name))
		}
		operations = append(operations, o)
	}
	slices.Sort(operations)
	return slices.Compact(operations), nil
}

// checkKeyMayLend rejects a loan with Admin for a read-only access key, because Admin allows changing objects.
func checkKeyMayLend(r kv.Reader, caller *command.Caller, p path.Path, operations []command.Operation) error {
	if limits := identity.LimitsOf(r, caller); limits.IsReadOnly() && slices.Contains(operations, command.Admin) {
		return limits.Refusal(r, p)
	}
	return nil
}

func loanNeeds(p path.Path, operations []command.Operation) (needs []command.Need) {
	for _, o := range operations {
		needs = append(needs, command.Need{Operation: o, Path: p})
	}
	return needs
}

// Access is a caller's permission to use a dataset.
type Access struct {
	Placement
	// Until is when the caller's permissions or login expire, or the requested limit if that is earlier.
	Until int64
}

// Authorize checks that the caller may perform the operations on a dataset. It returns the dataset's placement, and
// how long the access lasts, up to the log time limit.
func Authorize(v *command.ReadView, dataset string, operations []command.Operation, limit int64) (Access, error) {
	p, err := parseDataset(dataset)
	if err != nil {
		return Access{}, err
	}
	if err := identity.CheckCredential(v, &v.Caller, v.Time); err != nil {
		return Access{}, err
	}
	if err := acl.Allow(v, &v.Caller, v.Time, loanNeeds(p, operations)); err != nil {
		return Access{}, err
	}
	if err := checkKeyMayLend(v, &v.Caller, p, operations); err != nil {
		return Access{}, err
	}
	placement, err := placementOf(v, p)
	until := acl.AllowedUntil(v, &v.Caller, p, operations, v.Time, limit)
	until = acl.MemberUntil(v, &v.Caller, nil, loanNeeds(p, operations), until)
	return Access{Placement: placement, Until: until}, err
}

// RecordLoan authorizes a loan again and records it. The server reveals the key only if it succeeds.
var RecordLoan = command.Since(3, command.Audited(command.EssentialIf(command.Routine(command.Define(&Commands, "bucket.record_loan", mayRecordLoan, recordLoan)), onlyReads),
	func(req *statev1.RecordLoanRequest) *command.Note {
		what := "key " + req.AccessKeyId
		if req.Urls > 0 {
			what = "presigned URLs"
		}
		note := command.NoteOn("lend", req.Path)
		note.Details = what + " for " + strings.Join(req.Operations, ", ") + " until " + calendar.Format(req.ExpiresUnixNanos)
		return note
	}))

// onlyReads reports whether a loan is only for reading a dataset.
func onlyReads(req *statev1.RecordLoanRequest) bool {
	operations, _ := ParseOperations(req.Operations)
	return slices.Equal(operations, []command.Operation{command.Read})
}

func mayRecordLoan(_ kv.Reader, req *statev1.RecordLoanRequest) ([]command.Need, error) {
	p, err := parseDataset(req.Path)
	if err != nil {
		return nil, err
	}
	operations, err := ParseOperations(req.Operations)
	return loanNeeds(p, operations), err
}

func recordLoan(tx *command.Tx, req *statev1.RecordLoanRequest) (*statev1.RecordLoanResponse, error) {
	p, _ := parseDataset(req.Path)
	operations, _ := ParseOperations(req.Operations)
	if err := checkKeyMayLend(tx, &tx.Caller, p, operations); err != nil {
		return nil, err
	}
	placement, err := placementOf(tx, p)
	if err != nil {
		return nil, err
	}
	expires := req.ExpiresUnixNanos
	hasMoved := placement.key() != locationKey(req.Store, req.Bucket, req.Prefix)
	if hasMoved || acl.AllowedUntil(tx, &tx.Caller, p, operations, tx.Time, expires) < expires {
		return nil, fault.Conflict.New("the placement of %s or your permissions changed during this request: try again", p)
	}
	pruneLoans(tx)
	l := loan{
		loanKey: loanKey{placement.dataset.NodeID, expires, tx.NewID()}, borrower: tree.RefTo(tx, tx.Caller.Principal),
		accessKeyID: req.AccessKeyId, urls: req.Urls, issued: tx.Time,
	}
	for _, o := range operations {
		l.operations = append(l.operations, o.String())
	}
	if err := loanLimit.CheckRoom(tx, userlimit.User(l.borrower)); err != nil {
		return nil, err
	}
	if addToLoanCount(tx, l.borrower.Path, 1) > maxLoansOfPrincipal && tx.Format < userlimit.Format {
		return nil, fault.Exhausted.New("%s has %d unexpired keys and URL batches, which is the limit: reuse a key", l.borrower.Path, maxLoansOfPrincipal)
	}
	if addToLoanCount(tx, path.Root, 1) > maxLoans {
		return nil, fault.Exhausted.New("cannot issue temporary storage keys or signed URLs: the cluster has reached its limit of %d unexpired ones", maxLoans)
	}
	loans.Put(tx.Tx, l)
	expiries.Put(tx.Tx, l.loanKey)
	return &statev1.RecordLoanResponse{}, nil
}

// addToLoanCount adjusts the loan count of a principal or of the root path, and returns the new count.
func addToLoanCount(tx *command.Tx, of path.Path, change int64) int64 {
	c, _ := loanCounts.Get(tx, kv.StringKey(of))
	c.count += change
	if c.count == 0 {
		loanCounts.Delete(tx.Tx, kv.StringKey(of))
	} else {
		loanCounts.Put(tx.Tx, loanCount{of, c.count})
	}
	return c.count
}

// pruneLoans deletes the oldest expired loans. It deletes more if the caller is at the limit, because the caller's
// own expired loans may be queued behind many others.
func pruneLoans(tx *command.Tx) {
	limit := prunedPerLoan
	if isAtLoanLimit(tx) {
		limit = maxLoansOfPrincipal
	}
	var expired []loanKey
	for k := range expiries.Between(tx, loanKey{}, loanKey{expires: tx.Time}) {
		expired = append(expired, k)
		if len(expired) == limit {
			break
		}
	}
	for _, k := range expired {
		l, _ := loans.Get(tx, k)
		loans.Delete(tx.Tx, k)
		expiries.Delete(tx.Tx, expiryKey(k))
		addToLoanCount(tx, l.borrower.Path, -1)
		addToLoanCount(tx, path.Root, -1)
	}
}

// Lent lists the unexpired loans of a dataset, ordered by expiry. Admins see all loans, and other callers their own.
var Lent = command.DefineQuery(&Commands, "bucket.lent", maySeeLoans, listLoans)

func maySeeLoans(_ kv.Reader, req *pb.LentRequest) ([]command.Need, error) {
	p, err := parseDataset(req.Path)
	return []command.Need{{Operation: command.View, Path: p}}, err
}

func listLoans(v *command.ReadView, req *pb.LentRequest) (*pb.LentResponse, error) {
	p, _ := parseDataset(req.Path)
	n := tree.Find(v, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	from := loanKey{dataset: n.NodeID}
	if req.Cursor != "" {
		expires, id, _ := strings.Cut(req.Cursor, "-")
		var ok bool
		from.expires, err = strconv.ParseInt(expires, 10, 64)
		from.id, ok = command.ParseID(id)
		if !ok || err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	if from.expires <= v.Time {
		from = loanKey{dataset: n.NodeID, expires: v.Time + 1}
	}
	admin := acl.MayOne(v, &v.Caller, v.Time, command.Admin)(p)
	self := tree.RefTo(v, v.Caller.Principal)
	names := acl.NamesFor(v, &v.Caller, v.Time)
	res := &pb.LentResponse{}
	for l := range loans.Between(v, from, loanKey{dataset: n.NodeID + 1}) {
		if !admin && (self.NodeID == 0 || l.borrower.NodeID != self.NodeID) {
			continue
		}
		if len(res.Loans) == limit {
			res.Cursor = strconv.FormatInt(l.expires, 10) + "-" + l.id.String()
			break
		}
		res.Loans = append(res.Loans, &pb.DatasetLoan{
			Principal: past.Author(v, names, l.borrower), Operations: l.operations, AccessKeyId: l.accessKeyID, Urls: l.urls,
			IssuedUnixNanos: l.issued, ExpiresUnixNanos: l.expires,
		})
	}
	return res, nil
}
