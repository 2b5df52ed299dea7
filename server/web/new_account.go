package web

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxCostCode is in bytes.
const maxCostCode = 255

var newAccount = action{
	title: "New account", call: pb.Ledger_OpenAccount_FullMethodName, perform: openAccount,
	intro: "An account stands for a grant or a department's budget. Set it as a payer on a project's page.",
	inputs: []input{
		{field: "path", as: "account", label: "Name", help: "Such as physics/erc-101. It cannot be changed.", under: "/account", creates: true},
		{field: "asset", label: "Currency", help: "That of the prices it will pay, such as EUR."},
		{field: "overdraft", label: "Overdraft", help: "How much it can pay without a deposit: the amount of the grant, or unlimited.", kind: amountKind},
		{as: "cost-code", label: "Cost code", help: "Identifies it in the monthly file for the finance office.", optional: true},
		{
			as: "role", label: "Role that may read it and spend from it", help: "Leave this empty if the permissions of its directory decide.",
			under: "/role", suggest: suggestRoles, optional: true,
		},
	},
	initial: func(*visit, values) (values, error) { return values{"role": "admin"}, nil },
	done:    "Opened {account}.", next: to("/accounts/"),
}

// openAccount opens the account, and then gives it its cost code and permissions.
func openAccount(v *visit, vs values, req proto.Message) (warnings []string, _ error) {
	changes := accountAnnotations(vs)
	if len(changes) > 0 {
		if err := v.checkAccountAnnotations(vs); err != nil {
			return nil, err
		}
	}
	if _, err := v.ledger.OpenAccount(v.onceFor("open"), req.(*pb.OpenAccountRequest)); err != nil {
		return nil, err
	}
	if len(changes) == 0 {
		return nil, nil
	}
	_, err := v.acl.Change(v.onceFor("annotate"), &pb.ChangeRequest{Changes: changes})
	if err != nil && fault.KindOf(err) != fault.Unavailable { // after which submitting again finishes the work
		return []string{"its cost code and permissions were not saved: " + err.Error()}, nil
	}
	return nil, err
}

// checkAccountAnnotations finds the refusals that would otherwise come after the account is opened.
func (v *visit) checkAccountAnnotations(vs values) error {
	if len(vs["cost-code"]) > maxCostCode {
		return fault.Invalid.New("a cost code has at most %d bytes", maxCostCode).With("field", "cost-code")
	}
	if role := vs["role"]; role != "" {
		node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: role})
		if err != nil {
			return aboutInput(err, "role")
		}
		if !isAtOrBelow(role, "/role") || node.Node.Kind == "directory" {
			return fault.Invalid.New("%s is not a role", role).With("field", "role")
		}
		if err := v.requireAhead(need{"UseRole", role}); err != nil {
			return aboutInput(err, "role")
		}
	}
	return v.requireAhead(need{"Admin", vs["account"]})
}

func accountAnnotations(vs values) (changes []*pb.Change) {
	annotate := func(a *pb.Annotation) {
		changes = append(changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: vs["account"], Annotation: a, IfVersion: -1}}})
	}
	if code := vs["cost-code"]; code != "" {
		annotate(&pb.Annotation{Tag: "cost-code", Content: &pb.Annotation_Text{Text: code}})
	}
	if role := vs["role"]; role != "" {
		holders := []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}
		for _, operation := range []string{"Read", "Spend"} {
			annotate(&pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Sets: holders}}})
		}
	}
	return changes
}
