package usage

import (
	"cmp"
	"slices"
	"strconv"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A version that starts tomorrow or later has priced nothing, and no record or job refers to it. It
// can be withdrawn, or moved to make room for one that starts earlier.

// WithdrawPlan deletes a version that has not started.
var WithdrawPlan = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "usage.withdraw_plan", mayWithdrawPlan, withdrawPlan)),
	func(req *pb.WithdrawPlanRequest) *command.Note {
		return schema.NoteAbout("withdraw version "+strconv.Itoa(int(req.Version))+" of plan "+req.Name+" of "+req.Resource, req.Resource)
	}))

func mayWithdrawPlan(_ kv.Reader, req *pb.WithdrawPlanRequest) ([]command.Need, error) {
	if err := schema.CheckName("plan", req.Name); err != nil {
		return nil, err
	}
	if req.Version == 0 {
		return nil, fault.Invalid.New("name the version to withdraw")
	}
	return schema.NeedAdmin(req.Resource)
}

func noVersion(resource, name string, version uint32) error {
	if version == 0 {
		return fault.NotFound.New("%s has no plan %s", resource, name).With("plan", name)
	}
	return fault.NotFound.New("%s has no version %d of plan %s", resource, version, name).With("plan", name)
}

func withdrawPlan(tx *command.Tx, req *pb.WithdrawPlanRequest) (*pb.WithdrawPlanResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	all := versionsOf(tx, resource.Born, req.Name)
	at := all.position(req.Version)
	if at < 0 {
		return nil, noVersion(req.Resource, req.Name, req.Version)
	}
	from := all[at].From
	if from < calendar.NextDay(tx.Time) {
		return nil, fault.Conflict.New("version %d of plan %s has started or starts today, so it cannot be withdrawn: use acquired usage plan correct", req.Version, req.Name)
	}
	all.retireNumbers(tx)
	plans.Delete(tx.Tx, all[len(all)-1].ID)
	if err := slices.Delete(all, at, at+1).storeFrom(tx, at); err != nil {
		return nil, err
	}
	return &pb.WithdrawPlanResponse{Index: tx.Index, FromUnixNanos: from}, nil
}

// insert adds a version in the order of start times, unless it would change nothing.
func (all versions) insert(tx *command.Tx, next planVersion) (*planVersion, error) {
	if last := &all[len(all)-1]; last.says(next) {
		return last, nil
	}
	from := cmp.Or(next.From, calendar.NextDay(tx.Time))
	if same := all.at(from); same != nil && same.says(next) {
		return same, nil
	}
	if len(all) >= schema.MaxVersions {
		return nil, fault.Exhausted.New("plan %s has reached the limit of %d versions", next.ID.Name, schema.MaxVersions)
	}
	at := len(all)
	for at > 0 && all[at-1].From > from && all[at-1].From >= calendar.NextDay(tx.Time) {
		at--
	}
	if at > 0 {
		next.From = from
	}
	next.number = all.nextNumber(tx, next.ID)
	all = slices.Insert(all, at, next)
	return &all[at], all.storeFrom(tx, at)
}

// storeFrom checks and stores the versions from a position on.
func (all versions) storeFrom(tx *command.Tx, first int) error {
	for i := first; i < len(all); i++ {
		last := &planVersion{}
		if i > 0 {
			last = &all[i-1]
			if err := all[i].begin(last, tx.Time); err != nil {
				if i > first {
					err = fault.In("the version that starts at "+calendar.Format(all[i].From)+" must be withdrawn first", err)
				}
				return err
			}
		}
		if tx.Format >= 4 {
			all[i].number = all[i].versionNumber() // it keeps its number in its new position
		}
		all[i].metrics = slices.Clone(all[i].metrics) // the stored version shares them
		all[i].follow(last, uint32(i+1))
		plans.Put(tx.Tx, all[i])
	}
	return nil
}
