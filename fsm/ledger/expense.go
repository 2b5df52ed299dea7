package ledger

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Jobs and claims pay without a bill, and are deleted after a while. From format 3 on, the ledger
// therefore keeps their payments by project and day, for project statements.

// Purpose is what a project pays for.
type Purpose struct {
	// Kind is "jobs", "claims" or "storage".
	Kind            string
	Project, Person tree.Ref
	Resource        path.Path
	Plan            string
}

func (p *Purpose) fields(f kv.Fields) kv.Fields {
	return f.Text(&p.Kind).With(p.Project.Fields, p.Person.Fields).Path(&p.Resource).Text(&p.Plan)
}

// Expense is the total that an account paid for a purpose on one day, or got back.
type Expense struct {
	Purpose
	Day     int64
	Account path.Path
	Asset   string
	Refund  bool
	Amount  money.Amount
	// Reason says why a refund was given, if that is known.
	Reason string
}

func (e *Expense) identity(f kv.Fields) kv.Fields {
	return f.With(e.Purpose.fields).Int(&e.Day).Path(&e.Account).Text(&e.Asset).Bool(&e.Refund)
}

func (e *Expense) fields(f kv.Fields) kv.Fields {
	if f = f.With(e.identity).Amount(&e.Amount); f.End(e.Reason == "") {
		return f
	}
	return f.Text(&e.Reason)
}

func (e Expense) key() expenseKey {
	month, _ := calendar.Month(e.Day)
	hash := sha256.Sum256(append(kv.Append(nil, e.identity), e.Reason...))
	return expenseKey{month, e.Project.Path, [16]byte(hash[:])}
}

// expenseKey keeps a month's expenses of a project and its subprojects together.
type expenseKey struct {
	month   int64
	project path.Path
	hash    [16]byte
}

// AppendKey implements kv.Key.
func (k expenseKey) AppendKey(b []byte) []byte {
	return append(kv.StringKey(k.project).AppendKey(kv.AppendUint64Key(b, uint64(k.month))), k.hash[:]...)
}

// stepPurpose lets a later capture or refund inherit the purpose of a step.
type stepPurpose struct {
	step string
	Purpose
}

func (s *stepPurpose) fields(f kv.Fields) kv.Fields { return f.Text(&s.step).With(s.Purpose.fields) }

var (
	expenses = kv.NewTable(&Schema, "ledger/expense", (*Expense).fields, Expense.key, 0)

	stepPurposes = kv.NewTable(&Schema, "ledger/step_purpose", (*stepPurpose).fields,
		func(s stepPurpose) kv.StringKey { return kv.StringKey(s.step) }, 0).Filtered()
)

// Record adds the expense to today's total.
func (e Expense) Record(tx *command.Tx) {
	e.Day = tx.Time - tx.Time%calendar.Day
	if before, ok := expenses.Get(tx, e.key()); ok {
		if e.Amount, ok = before.Amount.Add(e.Amount); !ok { // accounts with this path were closed and opened again
			e.Amount = money.Max
		}
	}
	if !e.Amount.IsZero() {
		expenses.Put(tx.Tx, e)
	}
}

// Expenses returns the expenses of the projects at and below top in the month that begins at a time.
func Expenses(r kv.Reader, top path.Path, month int64) iter.Seq[Expense] {
	_, end := calendar.Month(month)
	return func(yield func(Expense) bool) {
		for e := range expenses.From(r, expenseKey{month: month, project: top}) {
			if e.Day >= end || !strings.HasPrefix(string(e.Project.Path), string(top)) {
				return
			}
			if top.Covers(e.Project.Path) && !yield(e) {
				return
			}
		}
	}
}

// ExpensesOf returns a project's own expenses in the month that begins at a time.
func ExpensesOf(r kv.Reader, project tree.Ref, month int64) iter.Seq[Expense] {
	_, end := calendar.Month(month)
	return func(yield func(Expense) bool) {
		for e := range expenses.From(r, expenseKey{month: month, project: project.Path}) {
			if e.Day >= end || e.Project.Path != project.Path {
				return
			}
			if e.Project == project && !yield(e) {
				return
			}
		}
	}
}

// HasStepsForPurposes reports whether DoStepsFor has ever paid or reserved money.
func HasStepsForPurposes(r kv.Reader) bool {
	for range stepPurposes.All(r) {
		return true
	}
	return false
}

// DoStepsFor is DoSteps for a purpose. Its transfers, captures and invoice payments are recorded as
// expenses, and so are later captures of its holds and refunds. Steps without a description get the
// given one, which must be the same whenever the steps are repeated.
func DoStepsFor(tx *command.Tx, all []*pb.Step, p Purpose, description string) error {
	described := make([]*pb.Step, len(all))
	var fresh, freshRefunds []string
	for i, step := range all {
		described[i] = proto.CloneOf(step)
		refund := step.GetRefund()
		if refund != nil && tx.Format >= ownRefundFormat && steps.Ref(tx, kv.StringKey(refund.Id)) == nil {
			freshRefunds = append(freshRefunds, refund.Id)
		}
		id, text := payingStep(described[i])
		if text == nil {
			continue
		}
		if steps.Ref(tx, kv.StringKey(id)) == nil {
			fresh = append(fresh, id)
		} else if _, isOurs := stepPurposes.Get(tx, kv.StringKey(id)); !isOurs {
			continue // it was made without a purpose, and a repetition must match it
		}
		*text = cmp.Or(*text, fitDescription(description))
	}
	if _, err := DoSteps(tx, described); err != nil {
		return err
	}
	for _, id := range fresh {
		if _, inherited := stepPurposes.Get(tx, kv.StringKey(id)); inherited {
			continue
		}
		stepPurposes.Put(tx.Tx, stepPurpose{id, p})
		for _, e := range entriesOf(tx, id) {
			if e.kind.posts() {
				payer := accountOf(tx, e.debit)
				Expense{Purpose: p, Account: payer.path, Asset: payer.asset, Amount: e.amount}.recordForClaim(tx, id, payer.id, tx.Time)
			}
		}
	}
	for _, id := range freshRefunds {
		recordOwnRefund(tx, id)
	}
	return nil
}

// ownRefundFormat is the format from which DoStepsFor records the refund of a step in the same list.
const ownRefundFormat = 5

// recordOwnRefund records a refund that was made before the step that it reverses had its purpose.
func recordOwnRefund(tx *command.Tx, id string) {
	if stepPurposes.Ref(tx, kv.StringKey(id)) != nil {
		return
	}
	for _, e := range entriesOf(tx, id) {
		if paid, ok := stepPurposes.Get(tx, kv.StringKey(e.of)); ok {
			stepPurposes.Put(tx.Tx, stepPurpose{id, paid.Purpose})
			payer := accountOf(tx, e.credit)
			expense := Expense{Purpose: paid.Purpose, Account: payer.path, Asset: payer.asset, Refund: true, Amount: e.amount}
			expense.recordForClaim(tx, id, payer.id, tx.Time)
		}
	}
}

// payingStep returns the id and the description of a step that pays or reserves money, or nil.
func payingStep(step *pb.Step) (id string, description *string) {
	switch {
	case step.GetTransfer() != nil:
		return step.GetTransfer().Id, &step.GetTransfer().Description
	case step.GetHold() != nil:
		return step.GetHold().Id, &step.GetHold().Description
	case step.GetCapture() != nil:
		return step.GetCapture().Id, &step.GetCapture().Description
	case step.GetPayInvoice() != nil:
		return step.GetPayInvoice().Id, &step.GetPayInvoice().Description
	}
	return "", nil
}

// inheritPurpose records the current step as an expense if the step that it captures or refunds has
// a purpose.
func (o *operation) inheritPurpose(from string, payer *bookAccount, amount money.Amount, refund bool, paidAt int64) {
	if s, ok := stepPurposes.Get(o.tx, kv.StringKey(from)); ok {
		stepPurposes.Put(o.tx.Tx, stepPurpose{o.current.name, s.Purpose})
		e := Expense{Purpose: s.Purpose, Account: payer.path, Asset: payer.asset, Refund: refund, Amount: amount}
		e.recordForClaim(o.tx, o.current.name, payer.id, paidAt)
	}
}
