package usage

import (
	"cmp"
	"iter"
	"math/big"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Only logs of format 3 and before write this table, so that they replay to the same state.
// Do not change what it does.

// writeOffChange is how much was written off a bill during one month, or restored if it is negative.
// Statements show it in that month, so that a write-off does not change those of closed months.
type writeOffChange struct {
	key    writeOffKey
	amount *big.Int
	reason string
}

func (c *writeOffChange) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&c.amount, f.With(c.key.bill.Fields).Int(&c.key.month)).Text(&c.reason)
}

type writeOffKey struct {
	bill  schema.BillKey
	month int64
}

// AppendKey implements kv.Key.
func (k writeOffKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(k.bill.AppendKey(b), uint64(k.month))
}

var writeOffChanges = kv.NewTable(&Schema, "usage/write_off", (*writeOffChange).fields,
	func(c writeOffChange) writeOffKey { return c.key }, 0)

// addWriteOff changes how much of the bill is written off. The caller stores the bill.
func (b *bill) addWriteOff(tx *command.Tx, amount *big.Int) {
	if amount.Sign() == 0 {
		return
	}
	b.writtenOff = schema.Add(b.writtenOff, amount)
	month, _ := calendar.Month(tx.Time)
	key := writeOffKey{b.key, month}
	before, _ := writeOffChanges.Get(tx, key)
	writeOffChanges.Put(tx.Tx, writeOffChange{key, schema.Add(before.amount, amount), b.writeOffReason})
}

// writeOffsBefore returns the bill's changes in the months before a time.
func (b *bill) writeOffsBefore(r kv.Reader, end int64) iter.Seq[writeOffChange] {
	return writeOffChanges.Between(r, writeOffKey{bill: b.key}, writeOffKey{b.key, end})
}

func writeOffFormat3(tx *command.Tx, req *pb.WriteOffRequest) (*pb.WriteOffResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	var found []bill
	at, _ := path.Parse(req.Project)
	if n := tree.Find(tx, at); n != nil {
		found = slices.Collect(bills.Between(tx, schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: n.Born, Resource: resource.Born, Plan: ""}}, schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: n.Born, Resource: resource.Born + 1, Plan: ""}}))
	}
	res := &pb.WriteOffResponse{Index: tx.Index}
	for _, b := range found {
		if req.Plan != "" && req.Plan != b.key.Plan {
			continue
		}
		amount := schema.OrZero(b.writtenOff)
		if req.Undo {
			b.addWriteOff(tx, schema.Sub(nil, amount))
			b.writeOffReason = ""
		} else if amount = b.settleFormat3(tx).Big(); amount.Sign() > 0 {
			b.writeOffReason = req.Reason
			b.addWriteOff(tx, amount)
		}
		if amount.Sign() > 0 {
			b.settle(tx)
			one := &pb.WrittenOff{Plan: b.key.Plan, Month: schema.MonthName(month), Amount: schema.FormatSigned(amount, b.payer.Scale), Asset: b.payer.Asset}
			res.Bills = append(res.Bills, one)
			tx.Note(&command.Note{What: one.Amount + " " + one.Asset + " of plan " + one.Plan + " in " + one.Month})
		}
	}
	if len(res.Bills) == 0 {
		state := "that its payer cannot pay"
		if req.Undo {
			state = "that was written off"
		}
		return nil, fault.NotFound.New("%s has no bill for %s in %s %s", at, resource.Path, schema.MonthName(month), state)
	}
	return res, nil
}
