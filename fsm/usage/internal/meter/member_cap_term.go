package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// prepaidTerm is a term that a person bought from a project's funds. Its whole price counts against her cap
// from its start. It is kept for projects without caps too, because caps can start in the past.
type prepaidTerm struct {
	key   termKey
	buyer tree.Ref
	asset string
	price money.Amount
}

func (t *prepaidTerm) fields(f kv.Fields) kv.Fields {
	return f.Uint(&t.key.project).Int(&t.key.start).Text(&t.key.purchase).With(t.buyer.Fields).Text(&t.asset).Amount(&t.price)
}

type termKey struct {
	project  uint64
	start    int64
	purchase string
}

// AppendKey implements kv.Key.
func (k termKey) AppendKey(b []byte) []byte {
	b = kv.AppendUint64Key(kv.AppendUint64Key(b, k.project), uint64(k.start))
	return kv.StringKey(k.purchase).AppendKey(b)
}

var prepaidTerms = kv.NewTable(&schema.Tables, "usage/prepaid_term", (*prepaidTerm).fields, func(t prepaidTerm) termKey { return t.key }, 0)

// CountTerm counts the price of a prepaid term against the cap of the purchase's person. A later call, which
// needs no person, lowers the price.
func CountTerm(tx *command.Tx, p *funds.Purchase, start int64, asset string, price money.Amount) {
	key := termKey{p.Purpose.Project.Born, start, p.Name}
	t, exists := prepaidTerms.Get(tx, key)
	if exists {
		refundForCap(tx, p.Name, schema.SubOrZero(t.price, price))
		t.price = price
		prepaidTerms.Put(tx.Tx, t)
		return
	}
	if p.Purpose.Person.Born == 0 {
		return
	}
	t = prepaidTerm{key, p.Purpose.Person, asset, price}
	prepaidTerms.Put(tx.Tx, t)
	if caps := capsCounting(tx, key.project, start); caps != nil {
		t.charge(tx, caps)
	}
}

func (t *prepaidTerm) charge(tx *command.Tx, caps *funds.ProjectCaps) {
	if t.asset != caps.Asset || t.buyer.Find(tx) == nil {
		return
	}
	member := funds.MemberKey{Project: caps.Project, Member: t.buyer.Born}
	charge := cappedPurchase{t.key.purchase, capCharge{member, caps.Period, new(big.Int)}}
	charge.add(tx, new(big.Int).Mul(t.price.Big(), schema.Pow10(9)))
}

// recountTerms counts the terms that have started in a new period.
func recountTerms(tx *command.Tx, caps *funds.ProjectCaps) {
	from, until := termKey{project: caps.Project, start: caps.Start}, termKey{project: caps.Project + 1}
	for _, t := range slices.Collect(prepaidTerms.Between(tx, from, until)) {
		t.charge(tx, caps)
	}
}
