package admin

import (
	"cmp"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/settle"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// WriteOff cancels what is still due on bills, or makes it due again.
var WriteOff = command.Since(3, command.Audited(command.Define(&schema.Commands, "usage.write_off", mayWriteOff, writeOff), noteWriteOff))

func mayWriteOff(_ kv.Reader, req *pb.WriteOffRequest) ([]command.Need, error) {
	if _, err := schema.ParseProject(req.Project); err != nil {
		return nil, err
	}
	if req.MonthUnixNanos < 0 {
		return nil, fault.Invalid.New("the month must not be before 1970")
	}
	if err := schema.CheckLabel("reason", req.Reason, 1); err != nil {
		return nil, err
	}
	return schema.NeedAdmin(req.Resource)
}

func writeOff(tx *command.Tx, req *pb.WriteOffRequest) (*pb.WriteOffResponse, error) {
	if tx.Format < 4 {
		return writeOffFormat3(tx, req)
	}
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	month, _ := calendar.Month(cmp.Or(req.MonthUnixNanos, tx.Time))
	at, _ := path.Parse(req.Project)
	var projects []uint64
	if !req.Undo { // a removed project may have debts from before format 4
		projects = bill.FormerProjectsAt(tx, at)
	}
	if n := tree.Find(tx, at); n != nil {
		projects = append(projects, n.NodeID)
	}
	cause := &posting.Cause{Reason: req.Reason}
	res := &pb.WriteOffResponse{Index: tx.Index}
	for _, nodeID := range projects {
		for _, b := range bill.InMonth(tx, nodeID, resource.NodeID, req.Plan, month) {
			for _, d := range changeWriteOff(tx, &b, req, cause) {
				res.Bills = append(res.Bills, &pb.WrittenOff{
					Plan:   b.Key.Plan,
					Month:  schema.MonthName(month),
					Amount: schema.FormatSigned(d.Amount, d.Scale),
					Asset:  d.Asset,
				})
				tx.Note(&command.Note{What: d.String() + " of plan " + b.Key.Plan + " in " + schema.MonthName(month)})
			}
		}
	}
	if len(res.Bills) == 0 {
		state := "that its payer cannot pay"
		if req.Undo {
			state = "that was written off"
		}
		return nil, fault.NotFound.New("%s has no bill for %s in %s %s", at, resource.Path, schema.MonthName(month), state)
	}
	res.Postings = cause.Describe(tx)
	return res, nil
}

// changeWriteOff writes off a bill's debt or undoes that, and returns the amounts. It settles the bill first, so that
// only what the funds cannot pay is written off. Errors of settlement are ignored: a write-off causes no refund, so an
// unrelated refund that cannot be paid must not stop it.
func changeWriteOff(tx *command.Tx, row *bill.Bill, req *pb.WriteOffRequest, cause *posting.Cause) (changed []bill.Debt) {
	if tx.Format < item.Format {
		return format4.ChangeWriteOff(tx, row, req)
	}
	b := settle.Open(tx, row)
	if !req.Undo && row.Exists(tx) {
		_ = settle.Items(tx, b, cause)
	}
	b.Trim()
	if req.Undo {
		changed = b.UndoWriteOff(req.Reason)
		b.Explain(item.Explanation{Reason: req.Reason, Charges: len(changed) > 0})
	} else {
		b.SeparateRounding(tx)
		changed = b.WriteOff(req.Reason)
	}
	_ = settle.Items(tx, b, cause)
	return changed
}

func noteWriteOff(req *pb.WriteOffRequest) *command.Note {
	what := "write off the bills of "
	if req.Undo {
		what = "undo the write-off of the bills of "
	}
	return schema.NoteAbout(what+req.Project+" for "+req.Resource+": "+req.Reason, req.Resource, req.Project)
}
