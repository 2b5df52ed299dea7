package bill

import (
	"acquired/fsm/internal/personal"
	"acquired/fsm/usage/internal/schema"
)

// PersonalRules leaves the records and their series to the packages that know whose they are.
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
