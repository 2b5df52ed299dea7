package console

import (
	"cmp"
	"math"
	"path"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	treepath "acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

// This file defines the forms for projects and their allocations. An allocation is money that is granted to a project
// for a period. It comes from a source account, which is usually a pool that the centre offers for a resource.

var (
	inProject = input{field: "project", fixed: true, kind: projectKind}
	toProject = toPage("project", "/project")
)

var projectActions = map[string]action{
	"create-project": {
		title: "New project", call: pb.Project_Create_FullMethodName, allowed: requiresOnParent("Write", "project", "/project"),
		inputs: []input{
			{as: "parent", fixed: true, optional: true},
			{
				field: "path", as: "project", label: "Name", help: "Such as climate, or climate/ocean for a subproject, which spends the funds of climate. It has no spaces, and cannot be changed.",
				under: "/project", creates: true, kind: &kind{read: readNewProjectName},
			},
			{field: "title", label: "Title", optional: true},
			{field: "description", label: "Description", optional: true, multiline: true},
			{field: "manager", label: "Manager", kind: personKind},
			{field: "members", label: "Members", kind: peopleKind, optional: true},
		},
		moreInputs: fieldInputs,
		complete: func(v *visit, vs values, req proto.Message) error {
			req.(*pb.CreateProjectRequest).Fields = typedFields(v, vs)
			return nil
		},
		done: "Created {project}.", next: toNewProject, answer: newProjectAnswer,
	},
	"change-project": {
		title: "Edit {project}", call: pb.Project_Change_FullMethodName, allowed: requires("Admin", "project"), current: currentDetails,
		inputs: []input{
			{field: "path", as: "project", fixed: true, kind: projectKind},
			{field: "title", label: "Title"},
			{field: "description", label: "Description", optional: true, multiline: true},
			{field: "manager", label: "New manager", help: "The current manager stays a member, but loses their open requests and self-granted subprojects.", kind: personKind, optional: true},
		},
		moreInputs: fieldInputsWithStart,
		complete:   completeProjectChange, consequences: managerConsequences,
		done: "Saved {project}.", next: toProjectAfterDemotion, answer: warnOfEffects,
	},
	"set-quota":    quotaForm(input{field: "resource", label: "Resource", under: "/resource", suggest: suggestNodes("/resource", nil), kind: &kind{read: readQuotaResource}}, nil),
	"change-quota": quotaForm(ofResource, currentQuota),
}

// readNewProjectName explains the mistakes that the API can only report in terms of paths and permissions.
func readNewProjectName(_ *visit, vs values, typed string) (string, error) {
	project, parent := vs["project"], vs["parent"]
	prefix := strings.TrimPrefix(parent, "/project/") + "/"
	if parent != "" && (!strings.HasPrefix(project, parent+"/") || project == parent+"/") {
		return project, fault.Invalid.New("the name of this subproject must start with %[1]s, as in %[1]s%s", prefix, cmp.Or(shortName(path.Base(typed)), "lab"))
	}
	if _, err := treepath.Parse(project); err != nil {
		return project, fault.Invalid.New("a name consists of the letters a to z, digits and hyphens, at most %d of them and no spaces, as in ocean-model: "+
			"put the full name under Title", treepath.MaxSegment)
	}
	return project, nil
}

// newProjectAnswer sets the value "created" if the creator can open the project.
func newProjectAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	if readable, _ := v.can("Read", vs["project"]); readable { // otherwise the list will do
		vs["created"] = vs["project"]
	}
	return warnOfDisabled("manager")(v, vs, res)
}

func toNewProject(vs values) string { return pageOf(cmp.Or(vs["created"], vs["parent"], "/project")) }

func quotaForm(resource input, current func(*visit, values) (values, error)) action {
	title := "Set a quota for {project}"
	if resource.fixed {
		title = "Change the quota of {project} for {resource}"
	}
	return action{
		title: title, call: pb.Claim_SetLimit_FullMethodName, allowed: requiresOnParent("Admin", "project", "/project"), current: current, overwrites: true,
		inputs: []input{
			inProject, resource,
			{field: "total", label: "Quota", help: "The most that the project may hold at one time, such as 64 or 20 TiB; unlimited; or none to remove the quota.", kind: quotaKind},
		},
		done: "Set the quota for {resource} to {total}.", next: toProject, prepare: refuseUncountedQuota, answer: quotaAnswer,
	}
}

// readQuotaResource refuses a resource that the user cannot see, because the API would create a mistyped one. Storage
// is built in, so it can have a quota before its first use. A request for approval is left to checkRequest.
func readQuotaResource(v *visit, vs values, _ string) (string, error) {
	resource := vs["resource"]
	if isAtOrBelow(resource, "/resource/storage") || v.PostFormValue("mode") == "request" {
		return resource, nil
	}
	if visible, err := v.can("View", resource); visible || err != nil {
		return resource, err
	}
	return resource, fault.NotFound.New("%s does not exist, or you cannot see it: correct the name, or create the resource first", resource)
}

func quotaAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	if vs["total"] == "none" {
		return vs.fill("Removed the quota for {resource}."), nil
	}
	_, warnings = warnOfUncountedJobs(v, vs, res)
	// The quota has already been set, so a failed lookup only drops the warning.
	limit, _ := v.totalLimit(vs)
	if limit == nil {
		return "", warnings
	}
	used := quota{ClaimLimit: limit}.Use()
	if total, err := strconv.ParseUint(limit.Total, 10, 64); err == nil && used > total {
		warnings = append(warnings, "the project already uses "+unit.Unit(limit.Unit).Round(used)+", which is more than this quota")
	}
	return "", append(warnings, v.warnOfSmallerQuotaAbove(limit)...)
}

// warnOfSmallerQuotaAbove names the nearest visible project above whose quota keeps this one from being reached.
func (v *visit) warnOfSmallerQuotaAbove(limit *pb.ClaimLimit) []string {
	total, err := strconv.ParseUint(limit.Total, 10, 64)
	if err != nil {
		total = math.MaxUint64 // unlimited
	}
	for parent := path.Dir(limit.Project); strings.HasPrefix(parent, "/project/"); parent = path.Dir(parent) {
		above, _ := v.totalLimit(values{"project": parent, "resource": limit.Resource}) // an error only drops the warning
		if most, err := strconv.ParseUint(above.GetTotal(), 10, 64); err == nil && most < total {
			return []string{"the project cannot reach this quota: " + sayProject(v, nil, parent) + " has " +
				unit.Unit(limit.Unit).FormatLimit(above.Total) + " for itself and all its subprojects together"}
		}
	}
	return nil
}

func currentQuota(v *visit, vs values) (values, error) {
	limit, err := v.totalLimit(vs)
	if limit == nil {
		return nil, err
	}
	return values{"total": unit.Unit(limit.Unit).FormatLimit(limit.Total)}, nil
}

// totalLimit returns the quota of a form's project and resource, or nil if it has no total.
func (v *visit) totalLimit(vs values) (*pb.ClaimLimit, error) {
	res, err := v.claim.Limits(v.Context(), &pb.LimitsRequest{Project: vs["project"], Resource: vs["resource"]})
	for _, limit := range res.GetLimits() {
		if limit.Project == vs["project"] && limit.Resource == vs["resource"] && limit.Total != "" {
			return limit, nil
		}
	}
	return nil, err
}

var (
	ofAllocation = input{field: "allocation", fixed: true}
	lastDayInput = input{field: "end_unix_nanos", label: "Last day", help: "In UTC.", inclusive: true}
)

var allocationActions = map[string]action{
	"grant-allocation": {
		title: "New allocation for {project}", call: pb.Allocation_Grant_FullMethodName, allowed: mayGrant, initial: grantDefaults, facts: newAllocationFacts,
		inputs: []input{
			inProject,
			{field: "source", label: "From account", help: "An allocation from a resource's pool pays for that resource, unless you name others below.", under: "/account", kind: sourceKind, suggest: suggestSources, options: sourceOptions},
			{field: "amount", label: "Amount", help: "In the currency of that account.", kind: amountKind},
			{field: "start_unix_nanos", label: "First day", help: "In UTC. The default is the start of this month.", optional: true},
			lastDayInput,
			{
				field: "resources", label: "Resources", help: "Separate several with commas. The default is those of the pool, or else all.",
				under: "/resource", suggest: suggestNodes("/resource", nil), optional: true,
			},
			{field: "description", label: "Description", help: "Such as the number of the award.", optional: true},
			{field: "renews", label: "Renews allocation", help: "Its number, or none for a separate award. By default, the dates and amounts decide.", optional: true},
		},
		prepare: func(v *visit, req proto.Message) error { return v.limitToNamesake(req.(*pb.GrantAllocationRequest)) },
		done:    "Allocated {amount} to {project}.", answer: grantedAnswer, next: toProject,
	},
	"change-allocation-dates": changeAllocationDates,
	"increase-allocation": {
		title: "Increase allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject, {field: "add", label: "Amount to add", kind: increaseKind}},
		done:   "Added {add} to allocation {allocation}.", answer: allocationAnswer, next: toProject,
	},
	"reduce-allocation": {
		title: "Reduce allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject, {field: "reduce", label: "Amount to take back", help: "It returns to the pool. Money that is used or reserved cannot be taken back.", kind: amountKind}},
		done:   "Reduced allocation {allocation} by {reduce}.", next: toProject,
	},
	"extend-allocation": {
		title: "Extend allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs:  []input{ofAllocation, inProject, lastDayInput},
		current: currentAllocationEnd, prepare: onlyExtend, done: "Allocation {allocation} now lasts until {end}.", answer: warnOfLongExtension, next: toProject,
	},
	"renew-allocation": {
		title: "Renew the allocation of {project}", call: pb.Allocation_Renew_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{
			ofAllocation, inProject, {field: "amount", label: "Amount", help: "For the new period.", kind: amountKind},
			{field: "start_unix_nanos", label: "First day", help: "In UTC."}, lastDayInput,
		},
		initial: renewalDefaults, button: "Renew", done: "Allocated {amount} to {project}, until {end}.", next: toProject,
		answer: renewedAnswer,
	},
	"link-allocation": {
		title: "Change what allocation {allocation} renews", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs:  []input{ofAllocation, inProject, {field: "renews", label: "Renews allocation", help: "Its number, or none for a separate award. Money that was carried over goes back."}},
		current: currentPredecessor, done: "Changed allocation {allocation}.", next: toProject,
	},
	"pay-debts": {
		title: "Pay the debt of {project}", call: pb.Usage_PayDebts_FullMethodName, allowed: mayChangeAllocation, facts: debtFacts,
		inputs: []input{ofAllocation, inProject}, button: "Pay",
		warning: "Allocation {allocation} pays for usage outside its own period, the oldest first, as far as its money lasts. This cannot be taken back.",
		answer:  paidDebtsAnswer, next: toProject,
	},
	"cancel-allocation": {
		title: "Cancel allocation {allocation}", call: pb.Allocation_Cancel_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject}, button: "Cancel allocation",
		warning: "This cannot be undone. What is left returns to the source, and {project} can no longer spend it. Jobs that were already submitted are still paid. " +
			"What it has paid stays paid, and is not deducted from a new allocation. To correct this one, choose Reduce or Change dates instead.",
		done: "Cancelled allocation {allocation}.", next: toProject,
	},
}

// increaseKind is an amount to add. It names the ways to get less.
var increaseKind = &kind{
	read: func(v *visit, vs values, typed string) (string, error) {
		if strings.HasPrefix(typed, "-") {
			return "", fault.Invalid.New(`the amount must not be negative: an administrator takes money back with "Reduce" beside the allocation. ` +
				"If you have asked for too much, withdraw that request and ask again")
		}
		return amountKind.read(v, vs, typed)
	},
	adjust: amountKind.adjust, say: amountKind.say,
}

func isAllocationAccount(account string) bool {
	return strings.HasPrefix(path.Base(account), "allocation-")
}

// mayGrant requires Admin on the project and Spend on the source account. While no source has been entered, it assumes
// that a user who can open accounts also has an account to spend from.
func mayGrant(v *visit, vs values) (bool, error) {
	if ok, err := v.can("Admin", vs["project"]); !ok {
		return false, err
	}
	if vs["source"] == "" {
		return v.can("Write", "/account")
	}
	return v.can("Spend", vs["source"])
}

func mayChangeAllocation(v *visit, vs values) (bool, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return false, err
	}
	return v.can("Spend", a.Source)
}

func allocationFacts(v *visit, vs values) ([]field, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return nil, err
	}
	return []field{
		{"Project", sayProject(v, vs, a.Project)}, {"Granted", unit.Amount(billing.StandingOf(a).Total, a.Asset)},
		{"Left", unit.Amount(a.Left, a.Asset)}, {"Last day", lastDay(finalEnd(a))}, {"Used", unit.Amount(a.Used, a.Asset)},
	}, nil
}

func currentAllocationEnd(v *visit, vs values) (values, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return nil, err
	}
	return values{"end": dateInput(finalEnd(a) - 1)}, nil
}

// currentPredecessor leaves the form empty for an allocation that renews none, because typing "none" there still
// returns the money that was carried over to it.
func currentPredecessor(v *visit, vs values) (values, error) {
	a, err := v.allocationByID(vs["allocation"])
	if a.GetRenews() == "" {
		return nil, err
	}
	return values{"renews": a.Renews}, nil
}

func paidDebtsAnswer(_ *visit, vs values, res proto.Message) (done string, warnings []string) {
	paid, due := make(map[string]*total), make(map[string]*total)
	for _, debt := range res.(*pb.PayDebtsResponse).Debts {
		addTo(paid, debt.Asset, debt.Paid)
		if !isZero(debt.Due) {
			addTo(due, debt.Asset, debt.Due)
		}
	}
	if len(due) > 0 {
		warnings = []string{"the project still owes " + saySums(due)}
	}
	return "Paid " + saySums(paid) + " from allocation " + vs["allocation"] + ".", warnings
}

// debtFor returns the debt of a project that an allocation could pay, with its asset, or "".
func (v *visit) debtFor(project string, a *pb.ProjectAllocation) (string, error) {
	overdue, err := v.overdueBills(project)
	debt := billing.PayableDebt(overdue, a.Asset, a.Resources)
	if err != nil || debt == "" {
		return "", err
	}
	return unit.Amount(debt, a.Asset), nil
}

func debtFacts(v *visit, vs values) ([]field, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return nil, err
	}
	debt, err := v.debtFor(vs["project"], a)
	return []field{{"Debt", cmp.Or(debt, "none")}, {"Left of the allocation", unit.Amount(a.Left, a.Asset)}}, err
}

func warnOfDebt(v *visit, _ values, res proto.Message) (done string, warnings []string) {
	a := res.(*pb.AllocationResponse).Allocation
	// The renewal has already succeeded, so a failed lookup only drops the warning.
	if debt, _ := v.debtFor(a.Project, a); debt != "" {
		warnings = []string{"the project still owes " + debt + ` for earlier usage: to pay that from the new allocation, choose "Pay the debt"`}
	}
	return "", warnings
}

// warnOfDisabled warns if the person in an input cannot log in to manage the project.
func warnOfDisabled(name string) func(*visit, values, proto.Message) (string, []string) {
	return func(v *visit, vs values, answer proto.Message) (string, []string) {
		disabled := person.DisabledWarning(v.Context(), pb.NewPeopleClient(v.Caller), vs[name])
		return "", append(unlessEmpty(disabled), ownEndWarning(answer)...)
	}
}

func unlessEmpty(warning string) []string {
	if warning == "" {
		return nil
	}
	return []string{warning}
}

func allocationAnswer(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	if a := res.(*pb.AllocationResponse).Allocation; a.State == "ended" {
		warnings = []string{"this allocation has ended, so the amount only paid for earlier usage: renew or extend it to keep working"}
	}
	return "", warnings
}

// onlyExtend makes the API refuse a last day that would not extend the allocation. For a request, the API does that
// only at its approval, so the requester is told here.
func onlyExtend(v *visit, m proto.Message) error {
	req := m.(*pb.ChangeAllocationRequest)
	req.OnlyExtend = true
	if v.PostFormValue("mode") != "request" {
		return nil
	}
	a, err := v.allocationByID(req.Allocation)
	if err != nil {
		return err
	}
	if end := finalEnd(a); req.EndUnixNanos <= end {
		return fault.Invalid.New("the allocation already lasts until %s: choose a later day to extend it", lastDay(end)).With("field", "end")
	}
	return nil
}

func renewalDefaults(v *visit, vs values) (values, error) {
	a, err := v.allocationByID(vs["allocation"])
	if err != nil {
		return nil, err
	}
	next := billing.Renewal(a, &pb.RenewAllocationRequest{}, time.Now().UnixNano())
	return values{"amount": unit.Amount(next.Amount, ""), "start": dateInput(next.StartUnixNanos), "end": dateInput(next.EndUnixNanos - 1)}, nil
}

// dateInput formats a time as the value of an HTML date input.
func dateInput(nanos int64) string { return at(nanos, time.DateOnly) }
