package item

import (
	"slices"

	"acquired/fsm/project"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/fill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
)

// fillInput is a bill as package fill takes it, with the accounts behind its positions.
type fillInput struct {
	fill.Bill
	accounts []account
}

// account is one of the accounts of a bill's sources.
type account struct {
	project.Paying
	asset string
	// allocation is the id of the allocation that owns it, or 0.
	allocation uint64
}

func (b *Bill) fillInput() fillInput {
	var in fillInput
	for i, sources := range b.SourcesByItem() {
		it := b.Items[i]
		in.Items = append(in.Items, fill.Item{Cost: schema.AtLeastZero(it.Cost), Funds: sources, Covers: it.Covers})
	}
	positions := make(map[project.Paying]int)
	for _, s := range b.Sources {
		source := fill.Source{Kind: s.Kind, Owner: s.Of.Born}
		if len(s.Shares) > 0 {
			source.Shares = schema.WeightsOf(s.Shares)
		}
		for _, paying := range s.Accounts {
			if _, known := positions[paying]; !known {
				positions[paying] = len(in.accounts)
				in.accounts = append(in.accounts, account{paying, s.Asset, s.Allocation})
				in.Released = append(in.Released, schema.OrZero(b.released[paying]))
			}
			source.Accounts = append(source.Accounts, positions[paying])
		}
		in.Sources = append(in.Sources, source)
	}
	b.rankAllocations(in.Sources)
	return in
}

// rankAllocations orders them by their ends, and cancelled ones last.
func (b *Bill) rankAllocations(sources []fill.Source) {
	var order []int
	for i := range b.Sources {
		if b.Sources[i].Kind == fill.Allocation {
			order = append(order, i)
		}
	}
	if len(order) < 2 {
		return
	}
	allocations := make([]*funds.Allocation, len(sources))
	for _, i := range order {
		allocations[i] = funds.AllocationByID(b.r, b.Sources[i].Allocation)
	}
	slices.SortFunc(order, func(x, y int) int { return compareAllocations(allocations[x], allocations[y]) })
	for rank, i := range order {
		sources[i].Rank = rank
	}
}

// accept takes over a result of package fill.
func (b *Bill) accept(result fill.Bill, accounts []account) {
	for i, it := range b.Items {
		covers := result.Items[i].Covers
		b.setWaiver(it, bill.Credited, covers.Credited, reasonReduced)
		b.setWaiver(it, bill.WrittenOff, covers.WrittenOff, reasonReduced)
		it.Covers = covers
	}
	for i, a := range accounts {
		b.released[a.Paying] = result.Released[i]
	}
}

// Trim releases what covers more than the items cost. It moves no money.
func (b *Bill) Trim() {
	needsTrimming := func(it *Item) bool {
		return schema.AtLeastZero(it.Cost).Cmp(schema.OrZero(it.SettledCost)) < 0 || it.Due().Sign() < 0
	}
	if slices.ContainsFunc(b.Items, needsTrimming) {
		in := b.fillInput()
		b.accept(fill.Trim(in.Bill), in.accounts)
	}
}
