package billing

import (
	"slices"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/format4"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/sale"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree/tenure"
)

// Personal exports a person's usage, and erases their names in it. Quantities and amounts stay.
var Personal = &personal.Hook{Identify: past.AddLogins, EndStep: past.EraseNames, Rules: personalRules()}

func personalRules() []personal.TableRule {
	ofBreakdowns := schema.ReasonRule(func(b *format4.Breakdown) []*string { return []*string{&b.WhyWrittenOff} })
	rules := []personal.TableRule{
		tenure.Rule, item.PersonalRule, item.RefundRule, slurm.PersonalRule,
		posting.PersonalRule, posting.NoteRule(), personal.For(format4.Breakdowns, ofBreakdowns),
	}
	return slices.Concat(rules, bill.PersonalRules(), daily.PersonalRules(), funds.PersonalRules(),
		meter.PersonalRules(), sale.PersonalRules())
}
