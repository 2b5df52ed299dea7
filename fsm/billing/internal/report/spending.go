package report

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file lists spending: the amounts that accounts paid for a month's usage (recharges), by day or by job. A
// project's month is divided into portions, each of which is the money for some days. A portion has one cover for each
// account that paid. Portions are listed in the order of their last day. In a list by job, each record first takes its
// share of its portion, and only the remainder is listed by day.

const (
	byDay = "day"
	byJob = "job"

	// spendingRows is the size of a page. The job or day that reaches it is still listed in full.
	spendingRows = 1000
)

// spendingCursor says where a page begins.
type spendingCursor struct {
	// after is the last project that was listed in full. The other fields apply to the partly listed project, whose
	// node id (NodeID) is in project.
	after   projectCursor
	project uint64
	// read is the key up to which records were read. The days before its end are complete.
	read bill.RecordKey
	// open has the portions that are partly listed, so that no page reads the records of an earlier one.
	open []progress
}

func (c *spendingCursor) fields(f kv.Fields) kv.Fields {
	f = f.With(c.after.fields).Uint(&c.project).With(c.read.Fields)
	return kv.List(f, &c.open, schema.MaxStored, (*progress).fields)
}

func checkSpending(req *pb.RechargesRequest) error {
	if req.By != byDay && req.By != byJob {
		return fault.Invalid.New("cannot group recharges by %s: use day or job", fault.Quote(req.By))
	}
	cursor, err := schema.DecodeCursor(req.Cursor, (*spendingCursor).fields)
	if slices.ContainsFunc(cursor.open, func(p progress) bool { return p.listed.BitLen() > maxWeightBits }) {
		return command.BadCursor(req.Cursor)
	}
	return err
}

// spendingPage builds one page.
type spendingPage struct {
	v      *command.ReadView
	req    *pb.RechargesRequest
	month  int64
	names  *acl.Names
	cursor spendingCursor
	rows   []*pb.Recharge
	// projects and records count what was read.
	projects, records int
	// persons caches their names.
	persons   map[uint64]string
	consumers consumerNames

	// project is the one that is being listed, and payers caches describePayer for it.
	project tree.Ref
	payers  map[rechargeKey]*payer
}

func listSpending(v *command.ReadView, req *pb.RechargesRequest, top path.Path, month int64) (*pb.RechargesResponse, error) {
	page := &spendingPage{v: v, req: req, month: month, names: acl.NamesFor(v, &v.Caller, v.Time), persons: make(map[uint64]string)}
	page.cursor, _ = schema.DecodeCursor(req.Cursor, (*spendingCursor).fields)
	res := &pb.RechargesResponse{Month: schema.MonthName(month), Provisional: month >= schema.FirstOpenMonth(v, v.Time)}
	history := acl.HistoryFor(v)
	for at, projectRef := range statementProjects(v, cmp.Or(top, tree.Projects), month, month+1, page.cursor.after) {
		if !history.Reads(projectRef) {
			continue
		}
		if page.cursor.project != 0 && page.cursor.project != projectRef.NodeID {
			return nil, fault.Conflict.New("a project was created or removed since the previous page: start again")
		}
		if page.isFull() || !page.addProject(projectRef) {
			res.Cursor = schema.EncodeCursor(page.cursor.fields)
			break
		}
		page.projects++
		page.cursor = spendingCursor{after: at}
	}
	res.Rows = page.rows
	return res, nil
}

func (page *spendingPage) isFull() bool {
	return len(page.rows) >= spendingRows || page.records >= schema.MaxReadPerPage || page.projects >= pageProjects
}

// addProject lists a project from the cursor on, and reports whether all of it fitted on the page.
func (page *spendingPage) addProject(projectRef tree.Ref) (complete bool) {
	page.project = projectRef
	page.payers = make(map[rechargeKey]*payer)
	all := page.readPortions()
	left := all.resume(&page.cursor)
	for len(left) > 0 {
		day := left[0].lastDay
		if page.isFull() || page.req.By == byJob && !page.addJobs(all, left, day+calendar.Day) {
			page.cursor.project = projectRef.NodeID
			page.cursor.open = progressOf(left)
			return false
		}
		count := 1
		for count < len(left) && left[count].lastDay == day {
			count++
		}
		page.addRemainders(left[:count])
		left = left[count:]
		page.cursor.read = bill.RecordKey{End: day + calendar.Day}
	}
	return true
}

// addRemainders lists the amounts that no job has taken from the given portions, which all end on the same day.
func (page *spendingPage) addRemainders(portions []*portion) {
	type restKey struct {
		payer *payer
		dayRange
		person, reason string
	}
	var rests schema.Tally[restKey]
	for _, p := range portions {
		key := restKey{dayRange: p.dayRange}
		if page.req.By == byJob || p.lastDay == 0 {
			key.person = past.Show(page.v, page.names, p.person)
			key.reason = p.whyNoJob
		}
		for _, c := range p.covers {
			key.payer = c.payer
			rests.Add(key, schema.Sub(c.amount, p.listedOf(c)))
		}
	}
	for _, key := range rests.Keys {
		if rests.Sums[key].Sign() != 0 {
			row := page.addRow(key.payer, key.dayRange, rests.Sums[key])
			row.Person, row.Reason = key.person, key.reason
		}
	}
}

// payer has the columns that the rows of one account and resource share.
type payer struct {
	row   *pb.Recharge
	scale uint8
}

// describePayer returns the columns for an account and resource, or nil if the request's filter excludes them.
func (page *spendingPage) describePayer(key rechargeKey) *payer {
	described, known := page.payers[key]
	if known {
		return described
	}
	row := &pb.Recharge{Project: string(page.project.Path), Resource: page.names.Of(key.resource), Asset: key.asset}
	if key.account.Path != "" {
		row.Account = page.names.Of(key.account.Path)
	}
	// Show the cost code only if the account's name is not hidden from the caller.
	if row.Account != "" && row.Account == string(key.account.Path) {
		row.CostCode = posting.CostCodeOf(page.v, key.account, page.v.Time)
	}
	if a, ok := funds.AllocationOfAccount(page.v, key.account.ID); ok {
		row.Allocation = a.Name()
	}
	if matchesFilter(page.req, row) {
		described = &payer{row, ledger.ScaleOf(page.v, key.asset)}
	}
	page.payers[key] = described
	return described
}

func (page *spendingPage) addRow(paidBy *payer, days dayRange, amount *big.Int) *pb.Recharge {
	row := &pb.Recharge{
		Account: paidBy.row.Account, CostCode: paidBy.row.CostCode, Allocation: paidBy.row.Allocation, Project: paidBy.row.Project,
		Resource: paidBy.row.Resource, Asset: paidBy.row.Asset, Amount: schema.FormatSigned(amount, paidBy.scale),
	}
	if days.lastDay != 0 {
		row.FirstDay = schema.DayName(days.firstDay)
		row.LastDay = schema.DayName(days.lastDay)
	}
	page.rows = append(page.rows, row)
	return row
}
