package sale

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// PersonalRules returns the rules that export a person's purchases. A sale names the person only by a node reference.
func PersonalRules() []personal.TableRule {
	rule := personal.Rule[sale]{Kind: "purchases from services", Export: func(r kv.Reader, _ *personal.Person, s *sale, out *personal.Record) {
		out.Message(s.describe(r)).Text("action", s.action)
	}}
	return []personal.TableRule{personal.For(openSales, rule), personal.For(endedSales, rule)}
}
