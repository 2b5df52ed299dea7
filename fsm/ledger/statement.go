package ledger

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// MaxStatementAccounts is the maximum number of accounts in the statement of a subtree.
	MaxStatementAccounts = 2000
	// maxStatementScan limits the entries scanned for one page, because many may produce no line.
	maxStatementScan = 5000
)

// maySeeStatement validates the request, and requires Read on the path. accountSubtree checks the
// accounts below it.
func maySeeStatement(r kv.Reader, req *pb.StatementRequest) ([]command.Need, error) {
	if err := checkStatement(req); err != nil {
		return nil, err
	}
	if !req.Subtree {
		return mayReadPastAccount(r, req.Path)
	}
	under, err := parseAccountSubtree(req.Path)
	return needs(command.Read, under), err
}

func checkStatement(req *pb.StatementRequest) error {
	if err := checkTimeRange(req.FromUnixNanos, req.UntilUnixNanos); err != nil {
		return err
	}
	if _, err := command.Lines(req.Limit); err != nil {
		return err
	}
	_, err := parseStatementCursor(req)
	return err
}

// checkTimeRange rejects negative times, and a range that ends before it starts. Zero means unbounded.
func checkTimeRange(from, until int64) error {
	if err := checkInstant("from_unix_nanos", from); err != nil {
		return err
	}
	if err := checkInstant("until_unix_nanos", until); err != nil {
		return err
	}
	if until != 0 && until < from {
		return fault.Invalid.New("until_unix_nanos %d is before from_unix_nanos %d", until, from)
	}
	return nil
}

// statementPage builds one page of a statement. Like a bank statement, it lists the posted payments of
// an account or a subtree, with a running balance.
type statementPage struct {
	v        *command.ReadView
	req      *pb.StatementRequest
	accounts []account
	asset    asset
	// The page's lines lie between low and high.
	low, high boundary
	// sum is the running total of the accounts' posted amounts. It starts at low, or at high if the
	// newest line is first, and is updated for each line.
	sum posted
	res *pb.StatementResponse
	// redactor hides the counterparties that the caller may not View.
	redactor *redactor
}

// statement is the body of the Statement query.
func statement(v *command.ReadView, req *pb.StatementRequest) (*pb.StatementResponse, error) {
	cursor, err := parseStatementCursor(req)
	if err != nil {
		return nil, err
	}
	s := &statementPage{v: v, req: req, redactor: redactorFor(v)}
	if err := s.findAccounts(); err != nil {
		return nil, err
	}
	s.setBounds(cursor)
	if err := s.loadStartingSum(cursor); err != nil {
		return nil, err
	}
	s.res = &pb.StatementResponse{Path: string(s.path()), Asset: s.asset.code}
	s.fill()
	return s.res, nil
}

func (s *statementPage) path() path.Path {
	p, _ := path.Parse(s.req.Path)
	return p
}

// findAccounts sets the accounts and the asset that the statement covers.
func (s *statementPage) findAccounts() error {
	if s.req.Subtree {
		return s.findSubtreeAccounts()
	}
	a, err := latestAccountAt(s.v, s.path())
	if err != nil {
		return err
	}
	if s.req.Asset != "" && s.req.Asset != a.asset {
		return fault.Invalid.New("account %s holds %s, not %s", a.path, a.asset, fault.Quote(s.req.Asset))
	}
	s.accounts = []account{a}
	s.asset = *mustAsset(s.v, a.asset)
	return nil
}

// findSubtreeAccounts collects the subtree's accounts for the statement's time range, including those
// that were removed after it began. If the request names no asset, all must hold the same one. An empty
// result is not an error if the subtree had accounts at another time.
func (s *statementPage) findSubtreeAccounts() error {
	start := firstIDAfter(s.v, s.req.FromUnixNanos-1)
	subtree := accountSubtree{v: s.v, under: s.path(), since: start.Index}
	end := command.ID{Index: s.v.Index + 1}
	// By effective time, accounts opened after the range count too: their entries may be backdated into it.
	if s.req.UntilUnixNanos != 0 && !s.req.Effective {
		end = firstIDAfter(s.v, s.req.UntilUnixNanos-1)
	}
	if tree.Find(s.v, subtree.under) == nil {
		return command.NotFound(subtree.under)
	}
	asset := s.req.Asset
	hasLaterAccounts := false
	err := subtree.each(func(a *account) error {
		switch {
		case asset == "":
			asset = a.asset
		case a.asset != asset && s.req.Asset == "":
			return subtree.severalAssets(asset, a.asset)
		case a.asset != asset:
			return nil
		case !a.id.Before(end):
			hasLaterAccounts = true
			return nil
		}
		if len(s.accounts) == MaxStatementAccounts {
			return fault.Exhausted.New("too many accounts for one statement: %s had more than %d accounts in %s during this period; use a shorter period or a narrower path", subtree.under, MaxStatementAccounts, asset)
		}
		s.accounts = append(s.accounts, *a)
		return nil
	})
	if err == nil && len(s.accounts) == 0 && !hasLaterAccounts {
		asset, err = subtree.assetOfRemoved(asset)
	}
	if err != nil {
		return err
	}
	s.asset = *mustAsset(s.v, asset)
	return nil
}

// setBounds sets low and high to the requested time range, and narrows it to resume at the cursor, if
// there is one.
func (s *statementPage) setBounds(cursor *statementCursor) {
	s.low = boundaryAt(s.v, position{at: s.req.FromUnixNanos}, s.req.Effective)
	s.high = boundaryAtEnd(s.v, s.req.Effective)
	if s.req.UntilUnixNanos != 0 {
		s.high = boundaryAt(s.v, position{at: s.req.UntilUnixNanos}, s.req.Effective)
	}
	if cursor == nil {
		return
	}
	resume := boundaryAt(s.v, cursor.position, s.req.Effective)
	if s.req.NewestFirst {
		if resume.compare(s.high.position) < 0 {
			s.high = resume
		}
		return
	}
	if resume.compare(s.low.position) > 0 {
		s.low = resume
	}
}

// loadStartingSum computes the posted totals at the start of the page. It returns a conflict if the page
// would not continue the previous one, for example because an entry was backdated in between.
func (s *statementPage) loadStartingSum(cursor *statementCursor) error {
	start := &s.low
	if s.req.NewestFirst {
		start = &s.high
	}
	if cursor != nil && isPlainStatement(s.req) && !s.accountHasEntry(cursor.id) {
		return fault.Conflict.New("account %s was replaced since the last page: begin the statement again", s.accounts[0].path)
	}
	for i := range s.accounts {
		s.sum.add(postedBefore(s.v, s.accounts[i].id, start))
	}
	if cursor != nil && cursor.sum != nil && *cursor.sum != s.sum {
		return fault.Conflict.New("earlier entries of the statement have changed since the last page: begin the statement again")
	}
	return nil
}

// accountHasEntry reports whether an entry belongs to the account of a single-account statement.
func (s *statementPage) accountHasEntry(id command.ID) bool {
	e, ok := entries.Get(s.v, id)
	return ok && (e.debit == s.accounts[0].id || e.credit == s.accounts[0].id)
}

func (s *statementPage) balance() string {
	return s.sum.balance().Format(s.asset.scale)
}

// fill adds the lines and the opening and closing balances to the response, and a cursor if there is
// more to read.
func (s *statementPage) fill() {
	limit, _ := command.Lines(s.req.Limit)
	startBalance := s.balance()
	scanned := 0
	var last position
	for it := range s.items() {
		exceedsLimit := it.isLine && len(s.res.Lines) == limit
		if exceedsLimit || scanned == maxStatementScan {
			s.res.Cursor = s.cursorAfter(last)
			break
		}
		scanned++
		last = it.position
		if it.isLine {
			s.res.Lines = append(s.res.Lines, s.nextLine(&it))
		}
	}
	s.res.Opening, s.res.Closing = startBalance, s.balance()
	if s.req.NewestFirst {
		s.res.Opening, s.res.Closing = s.res.Closing, s.res.Opening
	}
}

// nextLine converts an item to a statement line, and advances the running total. In either direction,
// the line shows the balance after its payment.
func (s *statementPage) nextLine(it *item) *pb.StatementLine {
	e := &it.entry
	line := &pb.StatementLine{
		Index: e.id.Index, UnixNanos: e.time, Transfer: e.name, Kind: entryKinds[e.kind],
		EffectiveUnixNanos: e.effectiveTime(),
	}
	if s.req.Subtree {
		line.Account = string(it.account.path)
	}
	var counterpartyID command.ID
	var amount posted
	if it.side == debitSide {
		line.Debit = e.amount.Format(s.asset.scale)
		amount.debits = e.amount
		counterpartyID = e.credit
	} else {
		line.Credit = e.amount.Format(s.asset.scale)
		amount.credits = e.amount
		counterpartyID = e.debit
	}
	counterparty := accountOf(s.v, counterpartyID)
	line.Counterparty = s.redactor.account(&counterparty)
	line.Description = s.redactor.text(e.description, &counterparty)
	if s.req.NewestFirst {
		line.Balance = s.balance()
		s.sum.subtract(amount)
		return line
	}
	s.sum.add(amount)
	line.Balance = s.balance()
	return line
}
