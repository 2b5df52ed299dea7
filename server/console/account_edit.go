package console

import (
	"cmp"
	"path"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

const costCodeTag = "cost-code"

var editAccount = action{
	title: "Edit {account}", call: pb.Ledger_ChangeAccount_FullMethodName, current: currentAccount, perform: changeAccount,
	inputs: []input{
		{field: "path", as: "account", fixed: true}, {as: "asset", fixed: true},
		{field: "overdraft", label: "Overdraft", help: "How much it can pay without a deposit: the amount of the grant, or unlimited.", kind: amountKind},
		{as: "cost-code", label: "Cost code", help: "For the monthly file. Earlier payments keep their code. If it is empty, that of the account's directory applies.", optional: true},
	},
	done: "Saved {account}.", next: toPage("account", "/account"),
}

// ownCostCodes returns the cost codes that are in force on a node. The last one applies.
func (v *visit) ownCostCodes(node string) (codes []*pb.Annotation, _ error) {
	res, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: node})
	for _, a := range res.GetAnnotations() {
		if a.Tag == costCodeTag && a.StartUnixNanos <= time.Now().UnixNano() {
			codes = append(codes, a)
		}
	}
	return codes, err
}

// costCodeOf returns the cost code that applies to an account, and the path of the node that has it.
func (v *visit) costCodeOf(account string) (code, node string, _ error) {
	for node = account; node != "/"; node = path.Dir(node) {
		codes, err := v.ownCostCodes(node)
		if err != nil {
			return "", "", err
		}
		if len(codes) > 0 {
			return codes[len(codes)-1].GetText(), node, nil
		}
	}
	return "", "", nil
}

func currentAccount(v *visit, vs values) (values, error) {
	account, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: vs["account"]})
	if err != nil {
		return nil, err
	}
	stored := values{"overdraft": money(cmp.Or(account.Overdraft, "0"), ""), "cost-code": ""}
	codes, err := v.ownCostCodes(account.Path)
	if len(codes) > 0 {
		stored["cost-code"] = codes[len(codes)-1].GetText()
	}
	return stored, err
}

// changeAccount changes the overdraft and the cost code together.
func changeAccount(v *visit, vs values, m proto.Message) (confirmation, error) {
	tx := client.NewTransaction(v.Caller)
	if req := m.(*pb.ChangeAccountRequest); req.Overdraft != nil {
		_, _ = tx.Ledger.ChangeAccount(v.Context(), req)
	}
	if v.edited("cost-code") {
		if err := v.checkAccountAnnotations(vs); err != nil {
			return confirmation{}, err
		}
		old, err := v.ownCostCodes(vs["account"])
		if err != nil {
			return confirmation{}, err
		}
		var changes []*pb.Change
		for _, code := range old {
			changes = append(changes, &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: vs["account"], Tag: costCodeTag, Unique: code.Unique}}})
		}
		changes = append(changes, accountAnnotations(vs)...)
		if len(changes) > 0 {
			_, _ = tx.Acl.Change(v.Context(), &pb.ChangeRequest{Changes: changes})
		}
	}
	return confirmation{}, v.commit(tx)
}
