package console

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/correction"
)

// This file defines the form that moves a month's paid charges to the payers and allocations that now cover their days.

var moveCharges = action{
	title: "Move paid charges of {project}", call: pb.Usage_Reassign_FullMethodName, allowed: mayMoveCharges, button: "Move the charges",
	intro: "Changing a payer or an allocation does not move what has been paid. This refunds the accounts that paid, " +
		"and charges those that now cover the same days. Subprojects are not included.",
	inputs: []input{
		inProject,
		{as: "charged-month", label: "Month", kind: monthKind},
		{field: "resource", label: "Resource", under: "/resource", suggest: suggestNodes("/resource", nil)},
		{field: "reason", label: "Reason", help: "For the audit log and the monthly file."},
		refundAccount,
	},
	initial: firstMisplacedCharges, firstPreview: previewMovedCharges, complete: completeMovedCharges, answer: movedChargesAnswer, next: toProject,
}

// The search for charges that would move covers this month and the last, and previews a limited number of bills.
const searchedMonths, maxPreviewedBills = 2, 6

// A billRef names the charges of one project for one resource in one month.
type billRef struct {
	project, resource string
	month             time.Time
}

func billRefOf(vs values) (billRef, error) {
	month, err := typedMonth(vs, "charged-month")
	return billRef{project: vs["project"], resource: qualify("/resource", vs["resource"]), month: month}, err
}

func (b billRef) String() string {
	return resourceName(b.resource) + " in " + monthName(b.month)
}

func (b billRef) previewMove(v *visit) (*pb.ReassignResponse, error) {
	return v.usage.PreviewReassign(v.Context(), &pb.ReassignRequest{Project: b.project, Resource: b.resource, MonthUnixNanos: b.month.UnixNano()})
}

// recentBills returns the project's own bills of the searched months, the newest first.
func (v *visit) recentBills(project string) (bills []billRef) {
	for back := range searchedMonths {
		month := monthStart(time.Now()).AddDate(0, -back, 0)
		charges, _ := v.charges(project, month, time.Time{}) // an error only shortens the advice
		for _, asset := range charges.GetAssets() {
			for _, line := range asset.Lines {
				bill := billRef{project, line.Resource, month}
				if line.Project == project && line.Resource != "" && !slices.Contains(bills, bill) {
					bills = append(bills, bill)
				}
			}
		}
	}
	return bills[:min(len(bills), maxPreviewedBills)]
}

// findMisplacedBill returns a recent bill that other funds would pay now, as far as the user may preview that.
func (v *visit) findMisplacedBill(project string) (_ billRef, found bool) {
	for _, bill := range v.recentBills(project) {
		if preview, _ := bill.previewMove(v); len(preview.GetChanges()) > 0 { // an error only shortens the advice
			return bill, true
		}
	}
	return billRef{}, false
}

func mayMoveCharges(v *visit, vs values) (bool, error) {
	if ok, err := v.can("Admin", vs["project"]); !ok {
		return false, err
	}
	return v.can("Admin", cmp.Or(vs["resource"], "/resource"))
}

func firstMisplacedCharges(v *visit, vs values) (values, error) {
	bill, found := v.findMisplacedBill(vs["project"])
	if !found {
		return values{"charged-month": thisMonth()}, nil
	}
	return values{"charged-month": bill.month.Format(monthLayout), "resource": resourceName(bill.resource)}, nil
}

func previewMovedCharges(v *visit, vs values) (correction.Response, error) {
	bill, err := billRefOf(vs)
	if err != nil {
		return nil, err
	}
	return bill.previewMove(v)
}

func completeMovedCharges(_ *visit, vs values, req proto.Message) error {
	bill, err := billRefOf(vs)
	req.(*pb.ReassignRequest).MonthUnixNanos = bill.month.UnixNano()
	return err
}

func movedChargesAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	bill, _ := billRefOf(vs) // the request was made from it
	done = "Moved the charges for " + bill.String() + "."
	if len(res.(*pb.ReassignResponse).Changes) == 0 {
		done = "Nothing was moved: the right funds had already paid for " + bill.String() + "."
	}
	if other, found := v.findMisplacedBill(bill.project); found {
		warnings = []string{"other funds would now also pay for " + other.String() + `: choose "Move paid charges" again`}
	}
	return done, warnings
}
