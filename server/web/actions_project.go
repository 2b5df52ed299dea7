package web

import (
	"cmp"
	"path"
	"strings"

	pb "acquired/proto/acquired/v1"
)

var (
	inProject = input{field: "project", fixed: true}
	toProject = toPage("project", "/project")
)

var projectActions = map[string]action{
	"create-project": {
		title: "New project", call: pb.Project_Create_FullMethodName, allowed: requiresOnParent("Write", "project", "/project"),
		inputs: []input{
			{field: "path", as: "project", label: "Name", help: "Such as climate, or climate/ocean for a subproject. It cannot be changed.", under: "/project", creates: true},
			{field: "title", label: "Title", optional: true},
			{field: "description", label: "Description", optional: true},
			{field: "manager", label: "Manager", help: "A user name.", under: "/user"},
			{field: "members", label: "Members", help: "User names, separated by commas.", under: "/user", optional: true},
		},
		done: "Created {project}.", next: to("/projects/"),
	},
	"change-project": {
		title: "Edit {project}", call: pb.Project_Change_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{
			{field: "path", as: "project", fixed: true},
			{field: "title", label: "Title"},
			{field: "description", label: "Description"},
			{field: "manager", label: "New manager", help: "A user name. The current manager stays a member.", under: "/user", optional: true},
		},
		done: "Saved {project}.", next: toProject,
	},
	"add-member": {
		title: "Add a member to {project}", call: pb.Project_AddMember_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{inProject, {field: "principal", label: "User", help: "A user name, such as ada or uni/ada.", under: "/user", suggest: suggestNodes("/user", nil)}},
		done:   "Added {principal} to {project}.", next: toProject,
	},
	"remove-member": {
		title: "Remove a member", call: pb.Project_RemoveMember_FullMethodName, button: "Remove member",
		inputs:  []input{inProject, ofPrincipal},
		warning: "{principal} will lose all roles in {project}, and with them access to its files and funds. Their project certificates are revoked.",
		allowed: func(v *visit, vs values) (bool, error) {
			if vs["principal"] == v.Me.Principal {
				return true, nil
			}
			return v.can("Admin", vs["project"])
		},
		done: "Removed {principal} from {project}.", next: toProject,
	},
	"set-quota": {
		title: "Set a quota for {project}", call: pb.Claim_SetLimit_FullMethodName, allowed: requiresOnParent("Admin", "project", "/project"),
		inputs: []input{
			inProject,
			{field: "resource", label: "Resource", under: "/resource", suggest: suggestNodes("/resource", nil)},
			{field: "total", label: "Quota", help: "The most that the project may hold at one time: a number, unlimited, or none to remove the quota."},
		},
		done: "Set the quota for {resource} to {total}.", next: toProject,
	},
}

var (
	ofAllocation = input{field: "allocation", fixed: true}
	lastDayInput = input{field: "end_unix_nanos", label: "Last day", help: "In UTC.", inclusive: true}
)

var allocationActions = map[string]action{
	"grant-allocation": {
		title: "New allocation for {project}", call: pb.Allocation_Grant_FullMethodName, allowed: mayGrant,
		inputs: []input{
			inProject,
			{field: "source", label: "From account", help: "The account that funds the allocation.", under: "/account", suggest: suggestNodes("/account", isAllocationAccount)},
			{field: "amount", label: "Amount", help: "In the asset of that account."},
			{field: "start_unix_nanos", label: "First day", help: "In UTC. The default is the start of this month.", optional: true},
			lastDayInput,
			{field: "description", label: "Description", help: "Such as the number of the award.", optional: true},
		},
		done: "Allocated {amount} to {project}.", next: toProject,
	},
	"increase-allocation": {
		title: "Increase allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject, {field: "add", label: "Amount to add"}},
		done:   "Added {add} to allocation {allocation}.", next: toProject,
	},
	"extend-allocation": {
		title: "Extend allocation {allocation}", call: pb.Allocation_Change_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject, lastDayInput},
		done:   "Allocation {allocation} now lasts until {end}.", next: toProject,
	},
	"cancel-allocation": {
		title: "Cancel allocation {allocation}", call: pb.Allocation_Cancel_FullMethodName, allowed: mayChangeAllocation, facts: allocationFacts,
		inputs: []input{ofAllocation, inProject}, button: "Cancel allocation",
		warning: "What is left returns to the source, and {project} can no longer spend it. Jobs that were already submitted are still paid.",
		done:    "Cancelled allocation {allocation}.", next: toProject,
	},
}

func isAllocationAccount(account string) bool {
	return strings.HasPrefix(path.Base(account), "allocation-")
}

// mayGrant assumes, until the source is typed, that those who can open accounts have one to spend from.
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
		{"Project", a.Project}, {"Source", cmp.Or(a.Source, "hidden")}, {"Granted", a.Granted + " " + a.Asset},
		{"Left", a.Left + " " + a.Asset}, {"Last day", lastDay(a.EndUnixNanos)},
	}, nil
}
