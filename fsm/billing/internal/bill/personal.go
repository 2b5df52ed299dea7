package bill

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/personal"
)

// PersonalRules returns the rules for erasing a person from the free-text reasons in this package's tables. The rules
// for usage records and their series are in the packages that know which person those belong to.
func PersonalRules() []personal.TableRule {
	ofWaivers := schema.ReasonRule(func(w *Waiver) []*string { return []*string{&w.Key.Reason} })
	ofWaivers.Merge = func(into, from *Waiver) { into.Amount = schema.Add(into.Amount, from.Amount) }
	return []personal.TableRule{
		personal.For(waivers, ofWaivers),
		personal.For(Table, schema.ReasonRule(func(b *Bill) []*string { return []*string{&b.WriteOffReason} })),
		personal.For(writeOffChanges, schema.ReasonRule(func(c *WriteOffChange) []*string { return []*string{&c.Reason} })),
		personal.For(Repricings, schema.ReasonRule(func(r *Repricing) []*string { return []*string{&r.Reason} })),
		personal.Skip(Points, Totals, Lines, Adjustments),
	}
}
