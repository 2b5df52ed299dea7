package ledger

import (
	"fmt"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// This file lets other domains, such as jobs, reserve money and pay with it later. These functions check
// no permissions: the calling domain must do that.
//
// A domain's hold has a "#" in its name, which is invalid in a client's step. Clients therefore cannot
// take the name first, capture or release the money with ledger.op, or get a refusal stored under the
// name. A function that returns an error has changed nothing, so the command can continue.

// Reserve places a hold with the given name and the maximum lifetime. If the hold already exists,
// Reserve adds the amount to it.
func Reserve(tx *command.Tx, name string, debit, credit path.Path, amount money.Amount) error {
	return ReserveFor(tx, name, "", debit, credit, amount)
}

// ReserveFor is Reserve with a description. The hold keeps its first description, which ReserveFor,
// Release and Capture repeat in their journal entries.
func ReserveFor(tx *command.Tx, name, description string, debit, credit path.Path, amount money.Amount) error {
	if h, ok := findHold(tx, name); ok {
		return applyEscrowStep(tx, &pb.ExtendHold{Id: newEscrowStepID(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale)})
	}
	_, _, scale, err := AccountAt(tx, debit)
	if err != nil {
		return err
	}
	return applyEscrowStep(tx, &pb.PlaceHold{
		Id: name, Debit: string(debit), Credit: string(credit), Amount: amount.Format(scale), ExpiresUnixNanos: tx.Time + MaxLifetime,
		Description: fitDescription(description),
	})
}

// Release makes an amount of a hold available to the payer again.
func Release(tx *command.Tx, name string, amount money.Amount) error {
	h, ok := findHold(tx, name)
	if !ok {
		return noHold(name)
	}
	return applyEscrowStep(tx, &pb.ReleaseHold{Id: newEscrowStepID(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale)})
}

// Capture pays an amount of a hold to its payee, and releases the rest.
func Capture(tx *command.Tx, name string, amount money.Amount) error {
	h, ok := findHold(tx, name)
	if !ok {
		return noHold(name)
	}
	return applyEscrowStep(tx, &pb.CaptureHold{
		Id: newEscrowStepID(tx, name), Hold: name, Amount: amount.Format(mustAsset(tx, h.asset).scale), Final: true, Description: h.description,
	})
}

// Pay transfers up to an amount to the payee, taking as much as possible from each debit account in
// turn. It skips accounts that are missing, frozen or closed, or have nothing to spend. It returns the
// amount paid, which may be less than requested, or zero.
func Pay(tx *command.Tx, name string, debits []path.Path, credit path.Path, amount money.Amount) (paid money.Amount, err error) {
	return PayFor(tx, name, "", debits, credit, amount)
}

// PayFor is Pay with a description.
func PayFor(tx *command.Tx, name, description string, debits []path.Path, credit path.Path, amount money.Amount) (paid money.Amount, err error) {
	t := &pb.Transfer{Id: name, Credit: string(credit), UpTo: true, Description: fitDescription(description)}
	var scale uint8
	for _, p := range debits {
		a, accountAsset, err := findAccount(tx, p)
		if err != nil || a.state != open {
			continue
		}
		a.resetIfNewDay(tx.Time)
		if left, bounded := a.spendable(); bounded && left.IsZero() {
			continue
		}
		if t.Debit == "" {
			t.Debit = string(p)
			scale = accountAsset.scale
		} else {
			t.ThenDebit = append(t.ThenDebit, string(p))
		}
	}
	if t.Debit == "" {
		return paid, nil
	}
	t.Amount = amount.Format(scale)
	if err := applyEscrowStep(tx, t); err != nil {
		return paid, err
	}
	stored, _ := steps.Get(tx, kv.StringKey(name))
	return money.Parse(stored.amount, scale)
}

// PayInFull moves a whole amount, or returns the reason why it cannot.
func PayInFull(tx *command.Tx, name, description string, debit, credit path.Path, amount money.Amount) error {
	_, _, scale, err := AccountAt(tx, debit)
	if err != nil {
		return err
	}
	return applyEscrowStep(tx, &pb.Transfer{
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

// PaymentsOf returns the payments of the step with the given id.
func PaymentsOf(r kv.Reader, id string) (all []Payment) {
	for _, e := range entriesOf(r, id) {
		if e.kind.posts() {
			all = append(all, e.payment(r))
		}
	}
	return all
}

// HasStep reports whether a step with the given id has been applied.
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

// Receipt issues a receipt for the captures of a hold, and returns the document's id. A hold can pay for
// several items, and each gets one receipt with its own description. A repeated call returns the
// existing receipt.
func Receipt(tx *command.Tx, name, item, description string) (document string, err error) {
	document = name + "/receipt/" + item
	if _, ok := findDocument(tx, document); ok {
		return document, nil
	}
	return document, applyEscrowStepWith(tx, &pb.IssueReceipt{Id: document, Hold: name}, escrowOptions{receiptDescription: description})
}

// newEscrowStepID returns a unique id for a further step on the named hold.
func newEscrowStepID(tx *command.Tx, name string) string {
	id := tx.NewID()
	return fmt.Sprintf("%s/%d.%d", name, id.Index, id.Counter)
}

// applyEscrowStep applies one step atomically for another domain, and adds its audit note. It checks no
// permissions.
func applyEscrowStep(tx *command.Tx, body identified) error {
	return applyEscrowStepWith(tx, body, escrowOptions{})
}

type escrowOptions struct {
	receiptDescription string
	delivered          bool // allows a capture from a frozen account
}

func applyEscrowStepWith(tx *command.Tx, body identified, options escrowOptions) error {
	s := wrapStep(body)
	o := &operation{book: openBook(tx, 1), steps: []*pb.Step{s}, bodies: []string{canonical(body.ProtoReflect())}}
	o.trusted = true
	o.receiptDescription = options.receiptDescription
	o.delivered = options.delivered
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

// checkLookupID validates an id in a query. Unlike CheckID, it accepts the "#" in the ids of other
// domains.
func checkLookupID(id string) error {
	if CheckID(strings.ReplaceAll(id, "#", "-")) != nil {
		return CheckID(id) // so that the error quotes the original id
	}
	return nil
}
