package admin

import (
	"slices"
	"strconv"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A version that starts tomorrow or later has priced nothing, and no record or job refers to it. It
// can be withdrawn, or moved to make room for one that starts earlier.

// WithdrawPlan deletes a version that has not started.
var WithdrawPlan = command.Since(3, command.Audited(command.Essential(
	command.Define(&schema.Commands, "usage.withdraw_plan", mayWithdrawPlan, withdrawPlan)),
	func(req *pb.WithdrawPlanRequest) *command.Note {
		return schema.NoteAbout("withdraw version "+strconv.Itoa(int(req.Version))+" of plan "+req.Name+" of "+req.Resource, req.Resource)
	}))

func mayWithdrawPlan(_ kv.Reader, req *pb.WithdrawPlanRequest) ([]command.Need, error) {
	if err := schema.CheckName("plan", req.Name); err != nil {
		return nil, err
	}
	if req.Version == 0 {
		return nil, fault.Invalid.New("the version to withdraw is required")
	}
	return schema.NeedAdmin(req.Resource)
}

func withdrawPlan(tx *command.Tx, req *pb.WithdrawPlanRequest) (*pb.WithdrawPlanResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	versions := priceplan.VersionsOf(tx, resource.NodeID, req.Name)
	at := versions.IndexOf(req.Version)
	if at < 0 {
		return nil, priceplan.VersionNotFound(req.Resource, req.Name, req.Version)
	}
	from := versions[at].From
	if from < calendar.NextDay(tx.Time) {
		return nil, fault.Conflict.New(`version %d of plan %s has started or starts today, so it cannot be withdrawn: use "acquired usage plan correct"`,
			req.Version, req.Name)
	}
	if tx.Format >= priceplan.ScheduleFormat {
		if metric, next := versions.RepeatedByNext(tx, at); next != nil {
			return nil, fault.Conflict.New("without version %d, the price of %s would still apply from %s: withdraw version %d first",
				req.Version, metric, calendar.Format(next.From), next.VersionNumber())
		}
		if err := checkPayeesStayOpen(tx, req, versions, at); err != nil {
			return nil, err
		}
	}
	if err := versions.Withdraw(tx, at); err != nil {
		return nil, err
	}
	return &pb.WithdrawPlanResponse{Index: tx.Index, FromUnixNanos: from}, nil
}

// checkPayeesStayOpen refuses to withdraw the version at an index if a closed revenue account would replace an open
// one. The plan's bills could not be paid.
func checkPayeesStayOpen(tx *command.Tx, req *pb.WithdrawPlanRequest, versions priceplan.Versions, at int) error {
	withdrawn := versions[at]
	earlier := slices.DeleteFunc(slices.Clone(versions[:at]), func(v priceplan.Version) bool { return v.From == withdrawn.From })
	remaining := slices.Concat(earlier, versions[at+1:])
	for _, revenue := range withdrawn.Revenue {
		before, _ := funds.PayeeOf(tx, versions, revenue.Asset, withdrawn.From)
		after, hasPayee := funds.PayeeOf(tx, remaining, revenue.Asset, withdrawn.From)
		if hasPayee && after != before && !funds.IsOpen(tx, after) && funds.IsOpen(tx, before) {
			return fault.Conflict.New("without version %d, plan %s would pay into a closed revenue account, and its bills would stay due: replace the version with one that has the same start",
				req.Version, req.Name)
		}
	}
	return nil
}
