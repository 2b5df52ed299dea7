package ledger

import (
	"fmt"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
)

// This file is for domains that set money aside and pay with it later, such as jobs. They check
// the rights of their caller themselves: nothing here does.
//
// The names of their holds contain "#", which no caller can write. So nobody takes a name first,
// neither payer nor payee can touch the money with ledger.op, and no refusal is kept under it.
// When a function returns an error, it has changed nothing, and the command may go on.

// Reserve sets an amount aside for the payee under a name. If there is money under it already,
// it adds to that.
func Reserve(tx *command.Tx, name string, debit, credit path.Path, amount money.Amount) error {
	return ReserveFor(tx, name, "", debit, credit, amount)
}

// ReserveFor is Reserve with a description. The first one for a name is on all its entries.
func ReserveFor(tx *command.Tx, name, description string, debit, credit path.Path, amount money.Amount) error {
	if h, ok := findHold(tx, name); ok {
		return escrow(tx, &pb.ExtendHold{Id: partOfEscrow(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale)})
	}
	_, _, scale, err := AccountAt(tx, debit)
	if err != nil {
		return err
	}
	return escrow(tx, &pb.PlaceHold{
		Id: name, Debit: string(debit), Credit: string(credit), Amount: amount.Format(scale), ExpiresUnixNanos: tx.Time + MaxLifetime,
		Description: fitDescription(description),
	})
}

// Release gives back an amount of what was set aside.
func Release(tx *command.Tx, name string, amount money.Amount) error {
	h, ok := findHold(tx, name)
	if !ok {
		return noHold(name)
	}
	return escrow(tx, &pb.ReleaseHold{Id: partOfEscrow(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale)})
}

// Capture pays an amount of what was set aside, and gives back the rest.
func Capture(tx *command.Tx, name string, amount money.Amount) error {
	h, ok := findHold(tx, name)
	if !ok {
		return noHold(name)
	}
	return escrow(tx, &pb.CaptureHold{
		Id: partOfEscrow(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale), Final: true, Description: h.description,
	})
}

// Pay moves an amount from the accounts to the payee: all that the first can pay, then the next.
// Those that take part in nothing, or have nothing, are passed over. It gives what was paid, which
// may be less, and nothing.
func Pay(tx *command.Tx, name string, debits []path.Path, credit path.Path, amount money.Amount) (paid money.Amount, err error) {
	return PayFor(tx, name, "", debits, credit, amount)
}

// PayFor is Pay with a description.
func PayFor(tx *command.Tx, name, description string, debits []path.Path, credit path.Path, amount money.Amount) (paid money.Amount, err error) {
	t := &pb.Transfer{Id: name, Credit: string(credit), UpTo: true, Description: fitDescription(description)}
	var scale uint8
	for _, p := range debits {
		a, of, err := findAccount(tx, p)
		a.meetDay(tx.Time)
		left, bounded := a.spendable()
		switch {
		case err != nil || a.state != open || bounded && left.IsZero():
			continue
		case t.Debit == "":
			t.Debit, scale = string(p), of.scale
		default:
			t.ThenDebit = append(t.ThenDebit, string(p))
		}
	}
	if t.Debit == "" {
		return paid, nil
	}
	t.Amount = amount.Format(scale)
	if err := escrow(tx, t); err != nil {
		return paid, err
	}
	made, _ := steps.Get(tx, kv.StringKey(name))
	return money.Parse(made.amount, scale)
}

// PayInFull moves a whole amount, or returns the reason why it cannot.
func PayInFull(tx *command.Tx, name, description string, debit, credit path.Path, amount money.Amount) error {
	_, _, scale, err := AccountAt(tx, debit)
	if err != nil {
		return err
	}
	return escrow(tx, &pb.Transfer{
		Id: name, Debit: string(debit), Credit: string(credit), Amount: amount.Format(scale), Description: fitDescription(description),
	})
}

// fitDescription shortens an ASCII text to the limit of a description, and marks the cut.
func fitDescription(text string) string {
	if len(text) <= MaxDescription {
		return text
	}
	return text[:MaxDescription-len("...")] + "..."
}

// Payment is an entry that moved money.
type Payment struct {
	Debit, Credit     path.Path
	DebitID, CreditID command.ID
	Asset             string
	Amount            money.Amount
	Time              int64
	Description       string
}

// PaymentsOf returns the entries by which the step with an id moved money.
func PaymentsOf(r kv.Reader, id string) (all []Payment) {
	for _, e := range entriesOf(r, id) {
		if e.kind.posts() {
			all = append(all, e.payment(r))
		}
	}
	return all
}

// HasStep reports whether a step with the id was made.
func HasStep(r kv.Reader, id string) bool { return steps.Ref(r, kv.StringKey(id)) != nil }

func (e *entry) payment(r kv.Reader) Payment {
	debit, credit := accountOf(r, e.debit), accountOf(r, e.credit)
	return Payment{debit.path, credit.path, e.debit, e.credit, debit.asset, e.amount, e.time, e.description}
}

// ScaleOf returns the number of decimal places of an asset that exists.
func ScaleOf(r kv.Reader, asset string) uint8 { return mustAsset(r, asset).scale }

// FindScale is ScaleOf for an asset that may not exist.
func FindScale(r kv.Reader, asset string) (uint8, error) {
	if assets.Ref(r, kv.StringKey(asset)) == nil {
		return 0, noAsset(asset)
	}
	return ScaleOf(r, asset), nil
}

// Receipt issues a receipt for what was paid of what was set aside under a name, and gives the id
// of that document. There is one for each thing that the money paid for, with its description.
func Receipt(tx *command.Tx, name, thing, description string) (document string, err error) {
	document = name + "/receipt/" + thing
	if _, ok := findDocument(tx, document); ok {
		return document, nil
	}
	return document, escrowFor(tx, &pb.IssueReceipt{Id: document, Hold: name}, description)
}

// partOfEscrow gives an id for a step that follows the first.
func partOfEscrow(tx *command.Tx, name string) string {
	id := tx.NewID()
	return fmt.Sprintf("%s/%d.%d", name, id.Index, id.Counter)
}

// escrow makes a step in the name of a domain. It asks for no rights.
func escrow(tx *command.Tx, body identified) error { return escrowFor(tx, body, "") }

func escrowFor(tx *command.Tx, body identified, paidFor string) error {
	return escrowAs(tx, body, paidFor, false)
}

func escrowAs(tx *command.Tx, body identified, paidFor string, delivered bool) error {
	s := stepWith(body)
	o := &operation{book: openBook(tx, 1), steps: []*pb.Step{s}, bodies: []string{canonical(body.ProtoReflect())}}
	o.trusted, o.paidFor, o.delivered = true, paidFor, delivered
	err := tx.Step(func() error {
		if _, err := o.applyStep(0, s); err != nil {
			return err
		}
		return o.close()
	})
	if err != nil {
		return err
	}
	o.note(noteOnSteps(tx, o.steps))
	return nil
}

// checkKnown refuses what is no id of a step, be it one that only domains can write.
func checkKnown(id string) error {
	if CheckID(strings.ReplaceAll(id, "#", "-")) != nil {
		return CheckID(id)
	}
	return nil
}
