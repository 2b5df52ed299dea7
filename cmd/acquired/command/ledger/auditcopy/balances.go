package auditcopy

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// This file replays the ledger entries in a copy of the audit log. Each entry states the totals of its two accounts
// afterwards, and these must equal the totals that follow from the earlier entries.

// sums are an account's debits or credits.
type sums struct{ pending, posted money.Amount }

type account struct {
	path, asset     string
	scale           uint8
	debits, credits sums
}

// books has the latest totals of each account that an entry has named, by account id.
type books map[command.ID]account

// apply recomputes both accounts of an entry, and compares them with the totals that the entry states. A partial copy
// lacks the start of the log, so there the first entry of an account is trusted instead.
func (b books) apply(e *pb.AuditEntry, isPartial bool) error {
	for _, side := range []*pb.AuditAccount{e.Debit, e.Credit} {
		id := command.ID{Index: side.Index, Counter: side.Counter}
		stated := account{
			path: side.Path, asset: e.Asset, scale: uint8(e.Scale),
			debits:  sums{amountOf(side.DebitsPending), amountOf(side.DebitsPosted)},
			credits: sums{amountOf(side.CreditsPending), amountOf(side.CreditsPosted)},
		}
		computed, isKnown := b[id]
		b[id] = stated
		if !isKnown && isPartial {
			continue
		}
		if !isKnown {
			computed = account{path: stated.path, asset: stated.asset, scale: stated.scale}
		}
		changed := &computed.credits
		if side == e.Debit {
			changed = &computed.debits
		}
		if !changed.apply(e.Kind, amountOf(e.Amount)) || computed != stated {
			return fmt.Errorf("inconsistent audit copy: the totals of %s after entry %q do not follow from the entries before it", side.Path, e.Id)
		}
	}
	return nil
}

// apply adds the effect of one entry to the sums. It returns false if a sum overflows or becomes negative.
func (s *sums) apply(kind string, amount money.Amount) (ok bool) {
	switch kind {
	case "hold":
		s.pending, ok = s.pending.Add(amount)
	case "divert", "release", "expire":
		s.pending, ok = s.pending.Sub(amount)
	case "capture":
		ok = s.apply("release", amount) && s.apply("transfer", amount)
	default:
		s.posted, ok = s.posted.Add(amount)
	}
	return ok
}

// amountOf parses an amount. It ignores errors, because the proof that contains the amount has been checked.
func amountOf(text string) money.Amount {
	amount, _ := money.Parse(text, 0)
	return amount
}

// balances returns the newest account at each path.
func (b books) balances() []Balance {
	newest := make(map[string]command.ID)
	for id, a := range b {
		if newest[a.path].Before(id) {
			newest[a.path] = id
		}
	}
	all := []Balance{}
	for _, id := range newest {
		a := b[id]
		all = append(all, Balance{
			Account: a.path, Asset: a.asset,
			Balance: money.Net(a.credits.posted, a.debits.posted).Format(a.scale), Held: a.debits.pending.Format(a.scale),
		})
	}
	slices.SortFunc(all, func(x, y Balance) int { return cmp.Compare(x.Account, y.Account) })
	return all
}
