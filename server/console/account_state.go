package console

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

var (
	ofAccount = input{field: "path", as: "account", fixed: true}
	toAccount = toPage("account", "/account")
)

// accountStateActions stop an account from paying, for a while or for good.
var accountStateActions = map[string]action{
	"freeze-account": {
		title: "Freeze {account}", call: pb.Ledger_ChangeAccount_FullMethodName, allowed: requires("Admin", "account"), button: "Freeze",
		inputs: []input{ofAccount}, facts: accountFacts, prepare: setFrozen(true),
		warning: "The account can no longer pay or receive money, so the projects that it pays for may get into debt, and their jobs may wait. " +
			"You can unfreeze it at any time.",
		done: "Froze {account}.", next: toAccount,
	},
	"unfreeze-account": {
		title: "Unfreeze {account}", call: pb.Ledger_ChangeAccount_FullMethodName, allowed: requires("Admin", "account"), button: "Unfreeze",
		intro:  "The account pays again, also for the usage that it could not pay while it was frozen.",
		inputs: []input{ofAccount}, facts: accountFacts, prepare: setFrozen(false),
		done: "Unfroze {account}.", next: toAccount,
	},
	"close-account": {
		title: "Close {account}", call: pb.Ledger_CloseAccount_FullMethodName, allowed: requires("Admin", "account"), button: "Close account",
		inputs: []input{ofAccount}, facts: accountFacts,
		warning: "This cannot be undone. The account keeps its statement and its name, but can never pay or receive money again. Its balance must be zero.",
		safer:   "freeze-account", done: "Closed {account}.", next: toAccount,
	},
}

func setFrozen(frozen bool) func(*visit, proto.Message) error {
	return func(_ *visit, req proto.Message) error {
		req.(*pb.ChangeAccountRequest).Frozen = &frozen
		return nil
	}
}

func accountFacts(v *visit, vs values) ([]field, error) {
	account, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: vs["account"]})
	if err != nil {
		return nil, err
	}
	return []field{
		{"State", account.State},
		{"Balance", money(account.Balance.GetBalance(), account.Asset)},
		{"Held", money(account.Balance.GetDebitsPending(), account.Asset)},
	}, nil
}
