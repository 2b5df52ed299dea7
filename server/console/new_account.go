package console

import (
	"google.golang.org/protobuf/proto"

	"acquired/client"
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
		{field: "asset", label: "Currency", help: "That of the prices it will pay.", suggest: suggestAssets, kind: currencyKind},
		newCurrencyInput,
		{
			field: "overdraft", label: "Overdraft", help: "How much it can pay without a deposit: the amount of the grant, or unlimited.",
			kind: &kind{read: amountKind.read}, // the label has no currency, because the user can still change that
		},
		{as: "cost-code", label: "Cost code", help: "Identifies it in the monthly file for the finance office.", optional: true},
		{
			as: "role", label: "Role that may read it and spend from it", help: "Leave this empty if the permissions of its directory decide.",
			under: "/role", suggest: suggestRoles, optional: true,
		},
	},
	initial: func(*visit, values) (values, error) { return values{"role": "admin"}, nil },
	done:    "Opened {account}.", next: to("/accounts/"),
}

// openAccount opens the account together with its currency, cost code and permissions.
func openAccount(v *visit, vs values, req proto.Message) (confirmation, error) {
	account, changes, currency := req.(*pb.OpenAccountRequest), accountAnnotations(vs), chosenCurrencyOf(vs)
	isNewCurrency, err := currency.isMissing(v)
	if err != nil {
		return confirmation{}, err
	}
	if len(changes) == 0 && !isNewCurrency {
		_, err := v.ledger.OpenAccount(v.once(), account)
		return confirmation{}, err
	}
	tx := client.NewTransaction(v.Caller)
	if isNewCurrency {
		currency.createIn(v, tx)
	}
	_, _ = tx.Ledger.OpenAccount(v.Context(), account)
	if len(changes) > 0 {
		if err := v.checkAccountAnnotations(vs); err != nil {
			return confirmation{}, err
		}
		_, _ = tx.Acl.Change(v.Context(), &pb.ChangeRequest{Changes: changes})
	}
	return confirmation{}, v.commit(tx)
}

// checkAccountAnnotations finds refusals early, so that they appear beside their field.
func (v *visit) checkAccountAnnotations(vs values) error {
	if len(vs["cost-code"]) > maxCostCode {
		return fault.Invalid.New("a cost code must be at most %d bytes long", maxCostCode).With("field", "cost-code")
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
		annotate(&pb.Annotation{Tag: costCodeTag, Content: &pb.Annotation_Text{Text: code}})
	}
	if role := vs["role"]; role != "" {
		holders := []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}
		for _, operation := range []string{"Read", "Spend"} {
			annotate(&pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: operation, Sets: holders}}})
		}
	}
	return changes
}
