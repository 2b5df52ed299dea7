package paying

import (
	"maps"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

func do[Req, Res proto.Message](c *centre, of command.Command[Req, Res], req Req) error {
	_, err := fsmtest.Do(c.Operator, of, req)
	return err
}

func ask[Req, Res proto.Message](c *centre, q command.Query[Req, Res], req Req) Res {
	res, err := fsmtest.Ask(c.Operator, q, req)
	if err != nil {
		c.t.Fatalf("%s of %v: %v", q.Name, req, err)
	}
	return res
}

func (c *centre) parse(amount string) cents {
	n, err := strconv.ParseInt(strings.Replace(amount, ".", "", 1), 10, 64)
	if err != nil || strings.Index(amount, ".") != len(amount)-3 {
		c.t.Fatalf("%q is not an amount with two decimal places", amount)
	}
	return cents(n)
}

// compare checks everything but the statements.
func (c *centre) compare(m *model) {
	for _, a := range m.accounts {
		c.compareAccount(accountPath(a.name), a)
	}
	c.compareAllocations(m)
	c.compareDebts(m)
	c.compareBudgets(m)
}

func (c *centre) compareAccount(path string, want *account) {
	got := ask(c, ledger.Balance, &pb.BalanceRequest{Path: path})
	if c.parse(got.Available) != want.free() || c.parse(got.DebitsPending) != want.held {
		c.t.Fatalf("account %s has %s free and %s held, want %s and %s", want.name, got.Available, got.DebitsPending, want.free(), want.held)
	}
}

func (c *centre) compareAllocations(m *model) {
	all := c.allocations()
	if len(all) != len(m.allocations) {
		c.t.Fatalf("there are %d allocations, want %d", len(all), len(m.allocations))
	}
	for _, a := range m.allocations {
		got := all[a.account.name]
		c.compareAccount(got.GetAccount(), a.account)
		if used := total(m.charges, func(one *charge) cents { return one.paidBy(a.account) }); c.parse(got.Used) != used {
			c.t.Fatalf("allocation %s has used %s, want its payments less refunds, %s", a.account.name, got.Used, used)
		}
	}
}

func (c *centre) compareDebts(m *model) {
	got, want := make(map[string]cents), make(map[string]cents)
	for _, b := range ask(c, usage.Bills, &pb.UsageBillsRequest{Unpaid: true, Limit: 1000}).Bills {
		if due := c.parse(b.Due); due != 0 {
			got[b.Project+" "+b.Resource+" "+b.Asset] += due
		}
	}
	for _, one := range m.charges {
		if due := one.due(); due != 0 {
			want[one.project.path+" "+one.resource+" "+one.funds.asset] += due
		}
	}
	if !maps.Equal(got, want) {
		c.t.Fatalf("the debts are %v, want %v", got, want)
	}
}

func (c *centre) compareBudgets(m *model) {
	var all []budgetKey
	for _, p := range m.projects {
		for month := firstDay.month(); month <= m.today && !p.removed; month = month.nextMonth() {
			if month >= p.since.month() {
				all = append(all, budgetKey{p, month, "EUR"}, budgetKey{p, month, "USD"})
			}
		}
	}
	c.View(func(v *command.Reading) {
		for _, budget := range all {
			probe := &project.Payer{Asset: budget.asset, Most: money.Amount{Lo: uint64(unlimited)}}
			got := unlimited - cents(usage.Left(v, path.Path(budget.project.path), probe, budget.month.nanos()).Lo)
			if want := m.spent(budget); got != want {
				c.t.Fatalf("the budget of %s for %s counts %s %s, want its payments and holds, %s", budget.project.path, budget.month, got, budget.asset, want)
			}
		}
	})
}

func (c *centre) compareReceipt(id string, paid cents) {
	document := fsmtest.Must(c.Operator, job.Receipt, &pb.JobReceiptRequest{Id: id}).Document
	if text := ask(c, ledger.Document, &pb.DocumentRequest{Id: document}).Text; !strings.Contains(text, "\ncaptured: "+paid.String()+"\n") {
		c.t.Fatalf("the receipt of job %s is\n%s\nwant one for all that was paid, %s", id, text, paid)
	}
}

// figures are those of a statement in one asset.
type figures struct{ Opening, Charges, Corrections, WrittenOff, Payments, Closing cents }

// statement returns the figures of a project and its subprojects by asset, except those that are all 0.
// A project has nothing of those that had its path before. The empty path is all projects.
func (m *model) statement(project string, month day) map[string]figures {
	all, top := make(map[string]figures), m.project(project)
	for key, amount := range m.entries {
		if key.month > month || top != nil && (!isWithin(key.project.path, project) || key.project.born < top.born) {
			continue
		}
		f, owed := all[key.asset], amount
		if key.figure == writtenOff || key.figure == payments {
			owed = -amount
		}
		f.Closing += owed
		switch {
		case key.month < month:
			f.Opening += owed
		case key.figure == charges:
			f.Charges += amount
		case key.figure == corrections:
			f.Corrections += amount
		case key.figure == writtenOff:
			f.WrittenOff += amount
		default:
			f.Payments += amount
		}
		all[key.asset] = f
	}
	maps.DeleteFunc(all, func(_ string, f figures) bool { return f == figures{} })
	return all
}

func (c *centre) statement(project string, month day) map[string]figures {
	all := make(map[string]figures)
	for _, s := range ask(c, usage.Statement, &pb.UsageStatementRequest{Project: project, MonthUnixNanos: month.nanos()}).Assets {
		f := figures{c.parse(s.OpeningBalance), c.parse(s.Charges), c.parse(s.Corrections), c.parse(s.WrittenOff), c.parse(s.Payments), c.parse(s.ClosingBalance)}
		if f != (figures{}) {
			all[s.Asset] = f
		}
	}
	return all
}

// compareStatements checks all projects and months. The model never changes a closed month.
func (c *centre) compareStatements(m *model) {
	for month := firstDay.month(); month <= m.today; month = month.nextMonth() {
		c.compareDepartments(month.nanos(), month.nextMonth().nanos())
		c.compareStatement(m, "", month)
		for _, project := range projectPaths {
			c.compareStatement(m, project, month)
		}
	}
}

func (c *centre) compareStatement(m *model, project string, month day) {
	if got, want := c.statement(project, month), m.statement(project, month); !maps.Equal(got, want) {
		c.t.Fatalf("the statement of %q for %s is\n     %+v,\nwant %+v", project, month, got, want)
	}
}

func (c *centre) verify() {
	if findings := ask(c, usage.Verify, &pb.VerifyUsageRequest{}).Findings; len(findings) > 0 {
		c.t.Fatalf("usage verify finds %q", findings)
	}
}
