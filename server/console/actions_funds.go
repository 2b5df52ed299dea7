package console

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var paidResources = input{
	field: "resources", label: "Resources", help: "Separate several with commas. The default is all.",
	under: "/resource", suggest: suggestNodes("/resource", nil), optional: true,
}

// fundsActions are the forms for accounts, payers and spending caps. A payer is a list of accounts that pays for the
// usage that the project's allocations do not cover. A cap limits how much one member can spend.
var fundsActions = merged(accountStateActions, map[string]action{
	"set-payer": {
		title: "Set a payer for {project}", call: pb.Project_SetPayer_FullMethodName, allowed: maySetPayer, facts: newPayerFacts,
		intro: "A payer pays for what the project's allocations do not cover. It replaces the other payers of its resources. " +
			"To give a payer another budget or last day, choose Change beside it on the project's page.",
		inputs: []input{
			inProject, ofWrongPayer,
			{
				field: "accounts", as: "source", label: "Account", help: "Several, separated by commas, pay in turn.",
				under: "/account", suggest: suggestNodes("/account", isUnlikelyPayer), kind: payingAccountKind,
			},
			paidResources,
			{field: "most", label: "Monthly budget", help: "An amount, or unlimited. A new payer without one has no limit.", kind: amountKind, optional: true},
			{field: "start_unix_nanos", label: "First day", help: "In UTC. The default is now or, if the project has no payer, as far back in this month as it had none.", optional: true},
			{field: "end_unix_nanos", label: "Last day", help: "In UTC.", inclusive: true, optional: true},
			{field: "keep_others", label: "Keep the other payers", help: "They resume after the last day, and those of resources below these stay."},
			{field: "replace", label: "Confirm the replacement", help: "Needed only if the new payer removes another's last day, ends a split of the costs, or replaces a payer that has not started."},
		},
		initial: newPayerDefaults, complete: completeReplacedPeriod,
		prepare: prepareNewPayer, send: sendPayer, answer: newPayerAnswer, next: toProject,
	},
	"change-payer": {
		title: "Change a payer of {project}", call: pb.Project_ChangePayer_FullMethodName, allowed: mayChangePayer,
		inputs: []input{
			inProject, ofPayer, {as: "asset", fixed: true},
			{field: "most", label: "Monthly budget", help: "An amount, or unlimited.", kind: amountKind},
			{field: "end_unix_nanos", label: "Last day", help: "In UTC. Leave it empty for no end. It must be before the first day of any later payer of the same resources.", inclusive: true, optional: true},
		},
		current: currentPayer, facts: changedPayerFacts, send: sendChangedPayer,
		done: "Changed the payer.", answer: changedPayerAnswer, next: toProject,
	},
	"end-payer": {
		title: "End a payer of {project}", call: pb.Project_ChangePayer_FullMethodName, allowed: requires("Admin", "project"), button: "End payer",
		inputs: []input{inProject, ofPayer}, facts: changedPayerFacts,
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.ChangePayerRequest).EndNow = true
			return nil
		},
		warning: "From now on, usage that no allocation or other payer covers stays unpaid, and new jobs may wait for funds. " +
			"Usage from before the end can still be charged to the payer.",
		detour: wrongPayerDetour, answer: endedPayerAnswer("Ended"), next: toProject,
	},
	"remove-payer": {
		title: "Remove a payer of {project}", call: pb.Project_ChangePayer_FullMethodName, allowed: requires("Admin", "project"), button: "Remove payer",
		inputs: []input{inProject, ofPayer}, facts: changedPayerFacts,
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.ChangePayerRequest).Remove = true
			return nil
		},
		warning: "This payer has not started, and will never pay. A payer that ends when this one starts keeps its last day.",
		answer:  endedPayerAnswer("Removed"), next: toProject,
	},
	"set-cap": {
		title: "Set a spending cap in {project}", call: pb.Usage_SetMemberCap_FullMethodName, allowed: requires("Admin", "project"),
		intro: "A cap limits how much of the project's funds one member can spend. It counts only this project's usage. " +
			"Members with a cap cannot spend these funds in a subproject until you set a cap there too, which may be unlimited.",
		inputs: []input{
			inProject,
			{field: "member", label: "Person", help: "Leave it empty to cap every member except the manager and deputies.", kind: personKind, optional: true},
			{field: "amount", label: "Cap", help: "An amount, or unlimited.", kind: amountKind},
			{field: "asset", label: "Currency", help: "Of all caps of the project. The default is that of its funds.", optional: true},
			{field: "start_unix_nanos", label: "Count usage from (all members)", help: "In UTC. A change affects every cap of the project. For its first cap, the default is now.", optional: true},
		},
		current: currentCap, initial: capDefaults, complete: completeCap, consequences: capConsequences, answer: capAnswer, next: toProject,
	},
	"remove-cap": {
		title: "Remove the cap of {member}", call: pb.Usage_RemoveMemberCap_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{inProject, {field: "member", fixed: true, kind: personKind}}, button: "Remove cap", overwrites: true,
		warning: "{member} will have the default cap of {project}.",
		done:    "Removed the cap of {member}.", next: toProject,
	},
	"remove-caps": {
		title: "Remove all caps of {project}", call: pb.Usage_RemoveMemberCap_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{inProject}, button: "Remove caps",
		warning: "Any member can then spend all of the project's funds.",
		done:    "Removed the caps.", next: toProject,
	},
	"move-charges":   moveCharges,
	"change-account": editAccount,
})

// currentCap returns the default cap or, if the form names a member, that member's. It is empty without caps.
func currentCap(v *visit, vs values) (values, error) {
	caps, err := v.usage.MemberCaps(v.Context(), &pb.MemberCapsRequest{Project: vs["project"], Member: vs["member"], Limit: 1})
	if caps.GetAsset() == "" {
		return nil, err
	}
	stored := values{"amount": money(caps.DefaultCap, ""), "asset": caps.Asset, "start": dateInput(caps.StartUnixNanos)}
	if vs["member"] != "" {
		stored["member"], stored["amount"] = vs["member"], money(caps.Members[0].Cap, "")
	}
	return stored, nil
}

// completeCap adds the member and the amount if they were not edited, because the API requires both every time.
func completeCap(v *visit, vs values, m proto.Message) (err error) {
	req, amount := m.(*pb.SetMemberCapRequest), vs["amount"]
	if v.edited("start") && vs["start"] == "" { // the API would keep the stored day
		return fault.Invalid.New("enter a day: the project already has caps").With("field", "start")
	}
	if !v.edited("member") && !v.edited("amount") {
		stored, err := currentCap(v, vs) // somebody may have changed it since the form was opened
		if err != nil {
			return err
		}
		amount = cmp.Or(stored["amount"], amount)
	}
	req.Member = vs["member"]
	req.Amount, err = unit.ParseAmount(amount, "")
	return err
}

// edited reports whether the submitted value of an input differs from the stored one that the form opened with.
func (v *visit) edited(name string) bool {
	return strings.TrimSpace(v.PostFormValue(name)) != v.PostFormValue(wasPrefix+name)
}

// capDefaults fills in the currency of the project's current allocations, if they all have the same one.
func capDefaults(v *visit, vs values) (values, error) {
	granted, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Project: vs["project"], Current: true}))
	var asset string
	for _, a := range granted {
		asset = cmp.Or(asset, a.Asset)
		if a.Asset != asset {
			return nil, nil
		}
	}
	return values{"asset": asset}, err
}
