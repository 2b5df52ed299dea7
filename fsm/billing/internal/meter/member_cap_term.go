package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/tree"
)

// prepaidTerm is a period of service, such as storage, that a person paid for in advance from a project's funds. Its
// whole price counts against the buyer's member cap (personal spending limit) from its start. It is stored for projects
// without caps too, because caps can start in the past.
type prepaidTerm struct {
	key     termKey
	project uint64
	buyer   tree.Ref
	asset   string
	price   money.Amount
}

func (t *prepaidTerm) fields(f kv.Fields) kv.Fields {
	return f.Uint(&t.project).Int(&t.key.start).Text(&t.key.purchase).With(t.buyer.Fields).Text(&t.asset).Amount(&t.price)
}

// termKey orders terms by their start, which is the order in which they are deleted.
type termKey struct {
	start    int64
	purchase string
}

// AppendKey implements kv.Key.
func (k termKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.purchase).AppendKey(kv.AppendUint64Key(b, uint64(k.start)))
}

var (
	prepaidTerms   = kv.NewTable(&schema.Tables, "usage/prepaid_term", (*prepaidTerm).fields, func(t prepaidTerm) termKey { return t.key }, 0)
	termsByProject = kv.NewIndex(&schema.Tables, prepaidTerms, "usage/prepaid_term_by_project", func(t prepaidTerm, add func(schema.NodeID)) {
		add(schema.NodeID(t.project))
	})
)

// CountTerm counts the price of a prepaid term against the cap of the purchase's person.
func CountTerm(tx *command.Tx, p *funds.Purchase, start int64, asset string, price money.Amount) {
	if p.Purpose.Person.NodeID == 0 {
		return
	}
	t := prepaidTerm{key: termKey{start, p.Name}, project: p.Purpose.Project.NodeID, buyer: p.Purpose.Person, asset: asset, price: price}
	prepaidTerms.Put(tx.Tx, t)
	if caps := capsCounting(tx, t.project, start); caps != nil {
		t.charge(tx, caps)
	}
}

// ReleaseTerm takes the unspent part of a term's price off its buyer's use.
func ReleaseTerm(tx *command.Tx, purchase string, start int64, unspent money.Amount) {
	refundForCap(tx, purchase, unspent)
	t, isKept := prepaidTerms.Get(tx, termKey{start, purchase})
	if isKept {
		t.price = schema.SubOrZero(t.price, unspent)
		prepaidTerms.Put(tx.Tx, t)
	}
}

func (t *prepaidTerm) charge(tx *command.Tx, caps *funds.ProjectCaps) {
	if t.asset != caps.Asset || t.buyer.Find(tx) == nil {
		return
	}
	member := funds.MemberKey{Project: caps.Project, Member: t.buyer.NodeID}
	charge := cappedPurchase{t.key.purchase, capCharge{member, caps.Period, new(big.Int)}}
	charge.add(tx, new(big.Int).Mul(t.price.Big(), schema.Pow10(9)))
}

// recountTerms counts the terms that have started in a new period.
func recountTerms(tx *command.Tx, caps *funds.ProjectCaps) {
	for _, t := range slices.Collect(termsByProject.Scan(tx, schema.NodeID(caps.Project), termKey{start: caps.Start}, false)) {
		t.charge(tx, caps)
	}
}

// deleteOldTerms deletes some of the terms from months in which caps can no longer start.
func deleteOldTerms(tx *command.Tx) {
	var old []termKey
	for t := range prepaidTerms.All(tx) {
		if len(old) == maxForgotten || schema.IsKept(tx, t.key.start, tx.Time) {
			break
		}
		old = append(old, t.key)
	}
	for _, key := range old {
		prepaidTerms.Delete(tx.Tx, key)
	}
}
