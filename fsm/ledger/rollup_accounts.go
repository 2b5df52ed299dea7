package ledger

import (
	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// maxRollUpScan limits the tree nodes and removed accounts that one query scans.
const maxRollUpScan = 100_000

// departure records when an account was removed, so that totals and statements for earlier times can
// include it.
type departure struct {
	key  departureKey
	path path.Path
}

func (d *departure) fields(f kv.Fields) kv.Fields {
	return f.Uint(&d.key.index).With(d.key.account.Fields).Path(&d.path)
}

type departureKey struct {
	index   uint64
	account command.ID
}

// AppendKey implements kv.Key.
func (k departureKey) AppendKey(b []byte) []byte {
	return k.account.AppendKey(kv.AppendUint64Key(b, k.index))
}

var (
	departures = kv.NewTable(&Schema, "ledger/departure", (*departure).fields,
		func(d departure) departureKey { return d.key }, 0)

	// departuresBelow lists the accounts that were removed at or below a path.
	departuresBelow = kv.NewIndex(&Schema, departures, "ledger/departure_below", func(d departure, add func(path.Path)) {
		for above := range d.path.Ancestors() {
			if Accounts.Covers(above) {
				add(above)
			}
		}
	})
)

// noteDeparture records the removal of an account.
func noteDeparture(tx *command.Tx, a *account) {
	departures.Insert(tx.Tx, departure{departureKey{tx.Index, a.id}, a.path})
}

// accountSubtree iterates over the accounts at and below a path. It skips those that the caller may not
// View. An account that the caller may View but not Read is an error, so that a total never silently
// omits a visible account.
type accountSubtree struct {
	v     *command.ReadView
	under path.Path
	// since is a log index. Accounts removed at or after it are included.
	since uint64
	// scanned counts towards maxRollUpScan.
	scanned int
}

// each calls do for every account, and stops at the first error. do must not change the account.
func (b *accountSubtree) each(do func(*account) error) error {
	readsAllBelow := acl.MayAllBelow(b.v, command.Read)
	// The caller may Read everything below this directory, if it is set.
	var readable path.Path
	for n := range tree.SubtreeBut(b.v, b.under, "", acl.BarrenFor(b.v, command.View)) {
		if err := b.countScanned(); err != nil {
			return err
		}
		isReadable := readable != "" && readable.Covers(n.Path)
		if n.Kind != tree.Account {
			if !isReadable && readsAllBelow(n.Path) {
				readable = n.Path
			}
			continue
		}
		var err error
		switch _, a := accountsByPath.Place(b.v, n.Path); {
		case a == nil:
			err = command.NotFound(n.Path)
		case isReadable:
			err = do(a)
		default:
			err = b.visit(a, n.Path, do)
		}
		if err != nil {
			return err
		}
	}
	return b.eachGone(do)
}

// eachGone calls do for the removed accounts. It checks permissions on the nearest existing node. An
// account with its own access rules leaves its node behind, so its rules still apply. If a newer node has
// the path, the account is skipped unless the caller may Read the parent: see hiddenAfterReuse.
func (b *accountSubtree) eachGone(do func(*account) error) error {
	for d := range departuresBelow.Scan(b.v, b.under, departureKey{index: b.since}, false) {
		if err := b.countScanned(); err != nil {
			return err
		}
		a := accountOf(b.v, d.key.account)
		if hiddenAfterReuse(b.v, &a) {
			continue
		}
		if err := b.visit(&a, tree.Nearest(b.v, d.path).Path, do); err != nil {
			return err
		}
	}
	return nil
}

// assetOfRemoved chooses the asset of an empty statement from the accounts removed before b.since. If the
// request names an asset, one of those accounts must hold it. Otherwise they must all hold the same
// asset. Accounts on which the caller lacks Read are ignored.
func (b *accountSubtree) assetOfRemoved(wanted string) (string, error) {
	found := ""
	filter := newAccountFilter(b.v, b.under)
	for d := range departuresBelow.Scan(b.v, b.under, nil, false) {
		if d.key.index >= b.since {
			break
		}
		if err := b.countScanned(); err != nil {
			return "", err
		}
		a := accountOf(b.v, d.key.account)
		switch {
		case a.asset == found, wanted != "" && a.asset != wanted, !filter.allows(&a):
		case wanted != "":
			return wanted, nil
		case found != "":
			return "", b.severalAssets(found, a.asset)
		default:
			found = a.asset
		}
	}
	switch {
	case wanted != "":
		return "", fault.NotFound.New("no account at or below %[2]s holds %[1]s", fault.Quote(wanted), b.under)
	case found == "":
		return "", fault.NotFound.New("there are no accounts at or below %s", b.under)
	}
	return found, nil
}

func (b *accountSubtree) severalAssets(one, other string) error {
	return fault.Invalid.New("the accounts at and below %s hold both %s and %s: specify the asset", b.under, one, other)
}

// visit calls do if the caller may Read p. It skips the account if p is hidden, and otherwise returns
// the permission error.
func (b *accountSubtree) visit(a *account, p path.Path, do func(*account) error) error {
	err := acl.Allow(b.v, &b.v.Caller, b.v.Time, needs(command.Read, p))
	switch {
	case err == nil:
		return do(a)
	case fault.KindOf(err) == fault.NotFound:
		return nil
	}
	return err
}

func (b *accountSubtree) countScanned() error {
	b.scanned++
	if b.scanned > maxRollUpScan {
		return fault.Exhausted.New("%s has more than %d paths below it, including removed accounts: query its subdirectories one at a time", b.under, maxRollUpScan)
	}
	return nil
}
