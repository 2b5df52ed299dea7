package console

import (
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// accountsPage lists the accounts under a path.
type accountsPage struct {
	Path, Text string
	// Totals is only set on the first page without a filter, and if the user may Read all accounts under Path.
	Totals []*pb.AssetTotals
	// NoTotals explains why there are no Totals although the user may Read them.
	NoTotals string
	Accounts list[*pb.AccountResponse]
	// Opens reports that the user may open accounts.
	Opens bool
}

// accountPage shows one account.
type accountPage struct {
	*pb.AccountResponse
	Holds list[*pb.HoldResponse]
	Lines list[*pb.StatementLine]
	// From and Until are the dates in the form.
	From, Until string
	OldestFirst bool
	// CSV is the address of the download.
	CSV string
	// CostCodeAt is the account, or the directory from which it inherits CostCode.
	CostCode, CostCodeAt string
	Editable             bool
	// Project is set for the account of an allocation.
	Project string
}

// accounts shows an account, or the accounts under a directory.
func accounts(v *visit) (err error) {
	page := accountsPage{Path: "/account", Text: v.searched()}
	if rest := strings.Trim(v.PathValue("path"), "/"); rest != "" {
		page.Path += "/" + rest
		one, err := v.accountAt(page.Path)
		if err != nil {
			return err
		}
		if one != nil {
			return account(v, one)
		}
	}
	fetch := v.accountsUnder(page.Path)
	if page.Text != "" {
		fetch = filtered(fetch, maxItems, func(a *pb.AccountResponse) bool { return matches(page.Text, a.Path, a.Asset) })
	}
	if page.Accounts, err = scanList(v, "cursor", rows, maxFilterFetches, fetch); err != nil {
		return err
	}
	if page.Text == "" && v.URL.Query().Get("cursor") == "" {
		totals, err := v.ledger.RollUp(v.Context(), &pb.RollUpRequest{Under: page.Path})
		if err != nil && !isHidden(err) { // too many accounts to add up, for example
			page.NoTotals = err.Error()
		}
		page.Totals = totals.GetAssets()
	}
	if page.Opens, err = v.canAny(need{"Write", page.Path}); err != nil {
		return err
	}
	return v.show("accounts", "Accounts", "acquired account list "+page.Path, page)
}

// accountAt returns the account at a path. For a directory of accounts it returns nil and no error, because a directory
// can be listed without Read permission on it.
func (v *visit) accountAt(path string) (*pb.AccountResponse, error) {
	one, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: path})
	if !isHidden(err) {
		return one, err
	}
	described, _ := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: path})
	if described.GetNode().GetKind() == "directory" {
		return nil, nil
	}
	return nil, err
}

func (v *visit) accountsUnder(path string) fetchFunc[*pb.AccountResponse] {
	return v.accountsIn(&pb.AccountsRequest{Under: path})
}

func (v *visit) accountsIn(req *pb.AccountsRequest) fetchFunc[*pb.AccountResponse] {
	return func(cursor string, limit uint32) ([]*pb.AccountResponse, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.ledger.Accounts(v.Context(), req)
		return res.GetAccounts(), res.GetCursor(), err
	}
}

func account(v *visit, one *pb.AccountResponse) error {
	query := v.URL.Query()
	from, err := parseDate(query.Get("from"), 0)
	if err != nil {
		return err
	}
	until, err := parseDate(query.Get("until"), 24*time.Hour) // inclusive
	if err != nil {
		return err
	}
	req := &pb.StatementRequest{Path: one.Path, FromUnixNanos: from, UntilUnixNanos: until}
	switch format := query.Get("format"); format {
	case "":
	case "csv":
		return downloadStatement(v, req)
	default:
		return fault.Invalid.New("the format %.20q is not supported: use csv", format)
	}
	page := accountPage{AccountResponse: one, From: query.Get("from"), Until: query.Get("until"), OldestFirst: query.Get("sort") == "oldest", CSV: v.with("format", "csv")}
	page.Lines, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.StatementLine, string, error) {
		req.Cursor, req.Limit, req.NewestFirst = cursor, limit, !page.OldestFirst
		res, err := v.ledger.Statement(v.Context(), req)
		return res.GetLines(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	page.Holds, err = fetchList(v, "holds_cursor", rows, func(cursor string, limit uint32) ([]*pb.HoldResponse, string, error) {
		res, err := v.ledger.Holds(v.Context(), &pb.HoldsRequest{Account: one.Path, Cursor: cursor, Limit: limit})
		return res.GetHolds(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	if page.CostCode, page.CostCodeAt, err = v.costCodeOf(one.Path); err != nil && !isHidden(err) {
		return err
	}
	page.Project = v.projectOfAccount(one.Path)
	if one.State != "closed" && !isAllocationAccount(one.Path) {
		if page.Editable, err = v.can("Admin", one.Path); err != nil {
			return err
		}
	}
	return v.show("account", one.Path, "acquired ledger statement "+one.Path, page)
}

// parseDate returns midnight UTC of a date plus offset, in Unix nanoseconds, or 0 if the text is empty.
func parseDate(text string, offset time.Duration) (int64, error) {
	if text == "" {
		return 0, nil
	}
	day, err := time.Parse(time.DateOnly, text)
	if err != nil || day.Year() < 1971 || day.Year() > 2200 {
		return 0, fault.Invalid.New("%.20q is not a date such as 2026-10-31, between 1971 and 2200", text)
	}
	return day.Add(offset).UnixNano(), nil
}
