package ledger

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// createAsset is the body of the CreateAsset command.
func createAsset(tx *command.Tx, req *pb.CreateAssetRequest) (*pb.CreateAssetResponse, error) {
	if _, ok := assets.Get(tx, kv.StringKey(req.Code)); ok {
		return nil, fault.Exists.New("asset %s already exists", req.Code).With("asset", req.Code)
	}
	count := 0
	for range assets.All(tx) {
		count++
	}
	if count >= MaxAssets {
		return nil, fault.Exhausted.New("cannot create the asset: the limit of %d assets has been reached", count)
	}
	assets.Put(tx.Tx, asset{code: req.Code, scale: uint8(req.Scale)})
	tx.Note(&command.Note{What: describeAsset(req.Code, req.Scale)})
	return &pb.CreateAssetResponse{Index: tx.Index}, nil
}

// describeAsset returns the audit summary for the creation of an asset.
func describeAsset(code string, scale uint32) string {
	return "create " + code + ", scale " + strconv.FormatUint(uint64(scale), 10)
}

// checkAsset validates an asset's code and scale.
func checkAsset(code string, scale uint32) error {
	if scale > MaxScale {
		return fault.Invalid.New("invalid scale %d: an asset must have 0 to %d decimal places", scale, MaxScale)
	}
	if !isAssetCode(code) {
		return fault.Invalid.New("invalid asset code %s: it must be 1 to %d characters of A-Z, 0-9 and -, and begin with a letter", fault.Quote(code), MaxAssetCode)
	}
	return nil
}

func isAssetCode(code string) bool {
	if code == "" || len(code) > MaxAssetCode {
		return false
	}
	for i, c := range code {
		isLetter := c >= 'A' && c <= 'Z'
		isDigitOrDash := c >= '0' && c <= '9' || c == '-'
		if !isLetter && (i == 0 || !isDigitOrDash) {
			return false
		}
	}
	return true
}

// predecessorVersion returns the final version of the last account that was removed from the path, or 0.
// A new account continues from that version, so that a version check cannot match the wrong account.
func predecessorVersion(r kv.Reader, p path.Path) uint64 {
	last, _ := first(goneByPath.Scan(r, p, nil, true))
	return last.version
}

// openAccount is the body of the OpenAccount command. It creates the account and its node in the tree.
func openAccount(tx *command.Tx, req *pb.OpenAccountRequest) (*pb.OpenAccountResponse, error) {
	p, err := accountPath(req.Path)
	if err != nil {
		return nil, err
	}
	if _, ok := accountsByPath.Find(tx, p); ok {
		return nil, fault.Exists.New("account %s already exists", p).With("path", string(p))
	}
	accountAsset, ok := assets.Get(tx, kv.StringKey(req.Asset))
	if !ok {
		return nil, noAsset(req.Asset)
	}
	a := account{
		id: tx.NewID(), path: p, asset: accountAsset.code, opened: tx.Time, version: predecessorVersion(tx, p) + 1,
		holdOverdraft: req.HoldOverdraft, owner: principalOf(req.Owner),
	}
	a.kind, _ = parseKind(req.Kind) // validated by checkAccount
	if err := setOverdraft(&a, req.Overdraft, accountAsset.scale); err != nil {
		return nil, err
	}
	if err := setCeiling(&a, req.Ceiling, accountAsset.scale); err != nil {
		return nil, err
	}
	if err := setDailyLimit(&a, req.DailyLimit, accountAsset.scale); err != nil {
		return nil, err
	}
	if err := setMetadata(tx, a.id, req.Metadata); err != nil {
		return nil, err
	}
	if req.Personal {
		err = openPersonalNode(tx, &a)
	} else {
		err = tree.OpenAccount(tx, p)
	}
	if err != nil {
		return nil, err
	}
	accounts.Put(tx.Tx, a)
	accountAsset.accounts++
	assets.Put(tx.Tx, accountAsset)
	tx.Note(&command.Note{What: describeAccountRequest("open", string(p), req), Accounts: []path.Path{p}})
	return &pb.OpenAccountResponse{Index: tx.Index}, nil
}

// checkAccount validates a request to open an account. Of the state, it reads only the format.
func checkAccount(r kv.Reader, req *pb.OpenAccountRequest) error {
	if err := checkAsset(req.Asset, 0); err != nil {
		return err
	}
	if _, err := parseKind(req.Kind); err != nil {
		return err
	}
	if err := checkPrincipal("owner", req.Owner); err != nil {
		return err
	}
	return checkMetadata(r, req.Metadata)
}

func parseKind(s string) (accountKind, error) {
	if s == "" {
		return normal, nil
	}
	for kind, name := range accountKinds {
		if s == name {
			return accountKind(kind), nil
		}
	}
	return 0, fault.Invalid.New("unknown account kind %s: use normal, ephemeral or transient", fault.Quote(s))
}

// setOverdraft parses and sets the overdraft, which is an amount, Unlimited, or empty for none.
func setOverdraft(a *account, s string, scale uint8) (err error) {
	a.unlimited = s == Unlimited
	if s == "" || a.unlimited {
		a.overdraft = money.Amount{}
		return nil
	}
	a.overdraft, err = money.Parse(s, scale)
	return fault.In("overdraft", err)
}

// setCeiling parses and sets the maximum balance. An empty string removes it.
func setCeiling(a *account, s string, scale uint8) (err error) {
	a.hasCeiling = s != ""
	if s == "" {
		a.ceiling = money.Amount{}
		return nil
	}
	a.ceiling, err = money.Parse(s, scale)
	return fault.In("ceiling", err)
}

// findAccount returns the account at a path, and its asset. It checks no permissions.
func findAccount(r kv.Reader, p path.Path) (account, asset, error) {
	a, ok := accountsByPath.Find(r, p)
	if !ok {
		return account{}, asset{}, command.NotFound(p)
	}
	return a, *mustAsset(r, a.asset), nil
}

// AccountAt returns the id, asset and scale of the account at a path, or a fault if it is missing or
// closed. An account that is later opened at the same path has a different id.
func AccountAt(r kv.Reader, p path.Path) (id command.ID, asset string, scale uint8, err error) {
	a, accountAsset, err := findAccount(r, p)
	if err == nil && a.state == closed {
		err = fault.Conflict.New("account %s is closed", p).With("path", string(p))
	}
	return a.id, accountAsset.code, accountAsset.scale, err
}

// mustAsset returns an asset that is known to exist. The result is read-only. A query may use only its code and scale:
// the totals change with every transfer, which must not wake the followers of all other accounts.
func mustAsset(r kv.Reader, code string) (stored *asset) {
	kv.Unwatched(r, func() { stored = assets.Ref(r, kv.StringKey(code)) })
	if stored == nil {
		panic("ledger: an account of the unknown asset " + code)
	}
	return stored
}

func noAsset(code string) error {
	return fault.NotFound.New("asset %s not found", fault.Quote(code)).With("asset", code)
}

// available returns the balance plus the overdraft, minus pending debits. bounded is false if the
// overdraft is unlimited.
func (a *account) available() (amount money.Amount, bounded bool) {
	if a.unlimited {
		return money.Amount{}, false
	}
	// Each term is at most money.Max, so the sums cannot overflow.
	funds, _ := a.creditsPosted.Add(a.overdraft)
	used, _ := a.debitsPosted.Add(a.debitsPending)
	amount, _ = funds.Sub(used)
	return amount, true
}

// availableForHold is like available, but only counts the overdraft if useOverdraft is set.
func (a *account) availableForHold(useOverdraft bool) (amount money.Amount, bounded bool) {
	if useOverdraft {
		return a.available()
	}
	used, _ := a.debitsPosted.Add(a.debitsPending)
	amount, ok := a.creditsPosted.Sub(used)
	if !ok {
		return money.Amount{}, true // the overdraft is already in use
	}
	return amount, true
}

// balance returns posted credits minus posted debits.
func (a *account) balance() money.Signed { return money.Net(a.creditsPosted, a.debitsPosted) }

// describeFunds formats the balance and the pending amounts for an error message.
func (a *account) describeFunds(scale uint8) string {
	return "a balance of " + a.balance().Format(scale) + " " + a.asset + ", debits of " + a.debitsPending.Format(scale) +
		" and credits of " + a.creditsPending.Format(scale) + " pending"
}

// room returns how much more the account can receive below its ceiling, counting pending credits as
// received. bounded is false if there is no ceiling.
func (a *account) room() (amount money.Amount, bounded bool) {
	if !a.hasCeiling {
		return money.Amount{}, false
	}
	maxCredits, _ := a.ceiling.Add(a.debitsPosted)
	credits, _ := a.creditsPosted.Add(a.creditsPending)
	amount, _ = maxCredits.Sub(credits)
	return amount, true
}
