package ledger

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func maySeeAccount(_ kv.Reader, req *pb.AccountRequest) ([]command.Need, error) {
	return mayRead(req.Path)
}

func showAccount(v *command.ReadView, req *pb.AccountRequest) (*pb.AccountResponse, error) {
	a, accountAsset, err := readAccount(v, req.Path)
	if err != nil {
		return nil, err
	}
	return describeAccount(v, redactorFor(v), &a, accountAsset.scale), nil
}

func describeAccount(v *command.ReadView, names *redactor, a *account, scale uint8) *pb.AccountResponse {
	res := &pb.AccountResponse{
		Path: string(a.path), Asset: a.asset, Kind: accountKinds[a.kind], State: accountStates[a.state], Version: a.version,
		Overdraft: Unlimited, HoldOverdraft: a.holdOverdraft, Owner: names.Of(a.owner), OpenedUnixNanos: a.opened,
		Balance: balanceNow(*a, scale, v.Time),
	}
	if !a.unlimited {
		res.Overdraft = a.overdraft.Format(scale)
	}
	if a.hasCeiling {
		res.Ceiling = a.ceiling.Format(scale)
	}
	if a.hasDailyLimit {
		today := *a
		today.resetIfNewDay(v.Time)
		res.DailyLimit, res.SpentToday = a.dailyLimit.Format(scale), today.spent.Format(scale)
	}
	p, _ := metadata.Get(v, a.id)
	for _, m := range p.metadata {
		res.Metadata = append(res.Metadata, &pb.Metadatum{Key: m.key, Value: m.value})
	}
	return res
}

const (
	// maxNodesPerPage is the number of tree nodes after which a page ends, at the next node that the
	// caller may View.
	maxNodesPerPage = 5000
	// maxHiddenScan is the hard limit on a scan that finds too few visible records.
	maxHiddenScan = 100_000
)

// maySeeAccounts requires View on the path. The query only lists the accounts that the caller may Read.
func maySeeAccounts(_ kv.Reader, req *pb.AccountsRequest) ([]command.Need, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	_, err = parseAccountsCursor(req.Cursor, under)
	return needs(command.View, under), err
}

// parseAccountsCursor parses a cursor, which is the last path scanned.
func parseAccountsCursor(s string, under path.Path) (path.Path, error) {
	if s == "" {
		return "", nil
	}
	p, err := path.Parse(s)
	if err != nil || string(p) != s || !under.Covers(p) {
		return "", command.BadCursor(s)
	}
	return p, nil
}

func listAccounts(v *command.ReadView, req *pb.AccountsRequest) (*pb.AccountsResponse, error) {
	under, err := parseAccountSubtree(req.Under)
	if err != nil {
		return nil, err
	}
	after, err := parseAccountsCursor(req.Cursor, under)
	if err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	if tree.Find(v, under) == nil {
		return nil, command.NotFound(under)
	}
	selection, err := selectByMetadata(v, req.Selector)
	if err != nil {
		return nil, err
	}
	containing, err := selector.ParseContaining(req.Containing)
	if err != nil {
		return nil, err
	}
	nodes := tree.SubtreeBut(v, under, after, acl.BarrenFor(v, command.View, command.Read))
	res := &pb.AccountsResponse{Selected: req.Selector != ""}
	names := redactorFor(v)
	var scanned, size int
	var end path.Path
	for n := range selection.Filter(v, nodes, under, after) {
		if end != "" {
			res.Cursor = string(end)
			break
		}
		scanned++
		if scanned > maxHiddenScan {
			return nil, fault.Exhausted.New("the search stopped after %d paths below %s without finding an account that you may View: use a narrower path", scanned, under)
		}
		if n.Kind == tree.Account && containing.Matches(string(n.Path)) && mayNow(v, command.Read, n.Path) {
			a, accountAsset, err := findAccount(v, n.Path)
			if err != nil {
				return nil, err
			}
			described := describeAccount(v, names, &a, accountAsset.scale)
			size += proto.Size(described)
			res.Accounts = append(res.Accounts, described)
		}
		// The cursor reveals a path, so a page can only end at one that the caller may View.
		full := len(res.Accounts) == limit || size >= maxAnswerBytes || scanned >= maxNodesPerPage
		if full && mayNow(v, command.View, n.Path) {
			end = n.Path
		}
	}
	return res, nil
}

// mayNow reports whether the caller of a query may perform the operation on the path.
func mayNow(v *command.ReadView, o command.Operation, p path.Path) bool {
	return acl.Allow(v, &v.Caller, v.Time, needs(o, p)) == nil
}

// PoolResourcesKey is an account metadata key. Its value is a comma-separated list of the resources that
// allocations from the account pay for.
const PoolResourcesKey = "pool-resources"

// Metadatum returns a value of an account's metadata, or "". It checks no permission.
func Metadatum(r kv.Reader, account path.Path, key string) string {
	a, _, err := findAccount(r, account)
	if err != nil {
		return ""
	}
	stored, _ := metadata.Get(r, a.id)
	for _, m := range stored.metadata {
		if m.key == key {
			return m.value
		}
	}
	return ""
}
