package console

import (
	"slices"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	ofAccount = input{field: "path", as: "account", fixed: true}
	toAccount = toPage("account", "/account")
)

// accountStateActions stop an account from paying, for a while or for good.
var accountStateActions = map[string]action{
	"freeze-account": {
		title: "Freeze {account}", call: pb.Ledger_ChangeAccount_FullMethodName, allowed: requires("Admin", "account"), button: "Freeze",
		inputs: []input{ofAccount}, facts: stoppedAccountFacts, prepare: setFrozen(true),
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
		inputs: []input{ofAccount}, facts: stoppedAccountFacts, send: closeAccount,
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

// stoppedAccountFacts adds what depends on an account that is about to be frozen or closed.
func stoppedAccountFacts(v *visit, vs values) ([]field, error) {
	facts, err := accountFacts(v, vs)
	if err != nil {
		return nil, err
	}
	projects, projectsErr := v.paidProjectFacts(vs["account"])
	allocations, allocationsErr := v.allocationFactsWhere("Funds", func(a *pb.ProjectAllocation) bool { return a.Source == vs["account"] })
	facts = slices.Concat(facts, projects, allocations)
	// Freezing can be urgent, so the form must open even if these searches fail.
	if projectsErr != nil || allocationsErr != nil {
		facts = append(facts, field{"Note", "Not all projects and allocations could be checked. Others may depend on this account."})
	}
	return facts, nil
}

// closeAccount says what the user can do about a balance, because no form transfers money.
func closeAccount(v *visit, m proto.Message) (proto.Message, error) {
	req := m.(*pb.CloseAccountRequest)
	res, err := v.ledger.CloseAccount(v.once(), req)
	refusal := formRefusal(err)
	if refusal == nil || refusal.Kind != fault.Conflict || refusal.Details["path"] != req.Path || fault.IsOutdated(refusal) {
		return res, err
	}
	account, _ := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: req.Path}) // without it, the API's words will do
	balance := account.GetBalance()
	switch {
	case !isZero(balance.GetBalance()):
		const advice = `cannot close account %s: its balance is %s. Freeze it to stop all payments. If it paid for a project by mistake, ` +
			`"Replace" that payer and choose "Move paid charges", which refunds it. Any other balance needs a transfer, which an administrator makes on the command line`
		return nil, fault.Conflict.New(advice, req.Path, money(balance.Balance, account.Asset))
	case !isZero(balance.GetDebitsPending()):
		const advice = "cannot close account %s: %s of it is held, for example for jobs. End it as a payer, and try again when its page lists no holds"
		return nil, fault.Conflict.New(advice, req.Path, money(balance.DebitsPending, account.Asset))
	}
	return res, err
}
