package ledger

import (
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Each command and query has a rule, named mayX, that runs before its handler ("body"). The rule
// validates the request, and returns the permissions that the caller needs.

func needs(operation command.Operation, p path.Path) []command.Need {
	return []command.Need{{Operation: operation, Path: p}}
}

func mayCreateAsset(_ kv.Reader, req *pb.CreateAssetRequest) ([]command.Need, error) {
	if err := checkAsset(req.Code, req.Scale); err != nil {
		return nil, err
	}
	return needs(command.Admin, Accounts), nil
}

// mayOpenAccount requires Write on the nearest existing directory above the account. An account with an
// overdraft also requires Admin there.
func mayOpenAccount(r kv.Reader, req *pb.OpenAccountRequest) ([]command.Need, error) {
	p, err := accountPath(req.Path)
	if err != nil {
		return nil, err
	}
	ancestor := tree.Nearest(r, p.Parent()).Path
	required := []command.Need{{Operation: command.Write, Path: ancestor, Above: true}}
	if strings.Trim(req.Overdraft, "0.") != "" {
		required = append(required, command.Need{Operation: command.Admin, Path: ancestor, Above: true}) // an overdraft can create money
	}
	return required, checkAccount(r, req)
}

// mayTransfer validates the request, and requires Spend on every paying account. The body checks View on
// the receiving accounts.
//
// A retry must get its original result even if the paying account has been removed since. In that case,
// Spend is required on the account's nearest existing ancestor.
func mayTransfer(r kv.Reader, req *pb.TransferRequest) ([]command.Need, error) {
	if err := checkCount(len(req.Transfers), "transfers"); err != nil {
		return nil, err
	}
	names := make(accountNames, len(req.Transfers))
	if err := checkTransfers(req, names); err != nil {
		return nil, err
	}
	all := make([]command.Need, 0, len(req.Transfers))
	required := make(map[string]struct{}, len(req.Transfers))
	requireSpend := func(id, account string) {
		if _, ok := required[account]; ok {
			return
		}
		need := command.Need{Operation: command.Spend, Path: names[account]}
		if tree.Find(r, need.Path) == nil && isIDUsed(r, id) {
			need.For = need.Path
			need.Path = tree.Nearest(r, need.Path).Path
		} else {
			required[account] = struct{}{}
		}
		all = append(all, need)
	}
	for _, t := range req.Transfers {
		requireSpend(t.Id, t.Debit)
		for _, account := range t.ThenDebit {
			requireSpend(t.Id, account)
		}
	}
	return all, nil
}

// isIDUsed reports whether a step or a failure is stored under the id.
func isIDUsed(r kv.Reader, id string) bool {
	if _, applied := steps.Get(r, kv.StringKey(id)); applied {
		return true
	}
	_, failed := failures.Get(r, kv.StringKey(id))
	return failed
}

// mayOp validates the request, and admits every caller. The permissions for a step can depend on the
// results of earlier steps, so the body checks them step by step.
func mayOp(_ kv.Reader, req *pb.OpRequest) ([]command.Need, error) {
	if n := len(req.Steps); n < 1 || n > MaxSteps {
		return nil, fault.Invalid.New("an op must have 1 to %[2]d steps, not %[1]d", n, MaxSteps)
	}
	return []command.Need{{Operation: command.Anyone, Path: path.Root}}, checkSteps(req.Steps, inStep)
}

func mayLookUp(_ kv.Reader, req *pb.LookupRequest) ([]command.Need, error) {
	if err := checkCount(len(req.Ids), "transfer ids"); err != nil {
		return nil, err
	}
	under, err := lookupPath(req)
	if err != nil {
		return nil, err
	}
	return needs(command.Read, under), nil
}

func mayRead(account string) ([]command.Need, error) {
	p, err := accountPath(account)
	if err != nil {
		return nil, err
	}
	return needs(command.Read, p), nil
}

// mayList requires Read on the target of a list query, which is either one account or a subtree.
func mayList(account, subtree string) ([]command.Need, error) {
	switch {
	case subtree == "":
		return mayRead(account)
	case account != "":
		return nil, fault.Invalid.New(`the filters "account" and "under" cannot be combined`)
	}
	p, err := parseAccountSubtree(subtree)
	return needs(command.Read, p), err
}

// accountPath parses the path of an account, which must be below /account.
func accountPath(s string) (path.Path, error) {
	p, err := path.Parse(s)
	if err != nil {
		return "", err
	}
	if !Accounts.Covers(p) || p == Accounts {
		return "", fault.Invalid.New("invalid account %[2]s: the path must be below %[1]s", Accounts, p)
	}
	return p, nil
}

func lookupPath(req *pb.LookupRequest) (path.Path, error) {
	if req.Under == "" {
		return Accounts, nil
	}
	return path.Parse(req.Under)
}

func checkCount(n int, what string) error {
	if n < 1 || n > MaxTransfers {
		return fault.Invalid.New("a request must have 1 to %[3]d %[2]s, not %[1]d", n, what, MaxTransfers)
	}
	return nil
}
