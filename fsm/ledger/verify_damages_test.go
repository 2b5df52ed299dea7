//go:build !quick

package ledger

import (
	"strings"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Damage is a change to the records of the books in testdata, with some of the findings that it must cause.
// mixedBooks in machinetest writes those books.
type Damage struct {
	Name string
	Do   func(tx *kv.Tx)
	// Delete and Put are keys of what changes beside the tables, if it is not empty.
	Delete, Put string
	Want        []string
}

// allDamages has one for each thing that is verified.
func allDamages() []Damage {
	var all []Damage
	for _, some := range [][]Damage{
		entryDamages(), accountDamages(), assetDamages(), holdDamages(), stepDamages(), backdatedDamages(), periodDamages(), documentDamages(), auditDamages(),
		indexDamages(), textDamages(),
	} {
		all = append(all, some...)
	}
	return all
}

// entryOf gives an entry of the step.
func entryOf(r kv.Reader, name string, part int) entry { return entriesOf(r, name)[part] }

func ofEntry(name string, change func(*entry)) func(*kv.Tx) {
	return func(tx *kv.Tx) {
		e := entryOf(tx, name, 0)
		change(&e)
		entries.Put(tx, e)
	}
}

func ofAccount(at path.Path, change func(*account)) func(*kv.Tx) {
	return func(tx *kv.Tx) {
		a, _ := accountsByPath.Find(tx, at)
		change(&a)
		accounts.Put(tx, a)
	}
}

func ofHold(name string, change func(*hold)) func(*kv.Tx) {
	return func(tx *kv.Tx) {
		h, _ := findHold(tx, name)
		change(&h)
		holds.Put(tx, h)
	}
}

func ofStep(name string, change func(*step)) func(*kv.Tx) {
	return func(tx *kv.Tx) {
		s, _ := steps.Get(tx, kv.StringKey(name))
		change(&s)
		steps.Put(tx, s)
	}
}

func ofUSD(change func(*asset)) func(*kv.Tx) {
	return func(tx *kv.Tx) {
		a, _ := assets.Get(tx, "USD")
		change(&a)
		assets.Put(tx, a)
	}
}

var one = money.Amount{Lo: 1}

func more(a *money.Amount) { *a, _ = a.Add(one) }

func entryDamages() []Damage {
	return []Damage{
		{Name: "the amount of an entry", Do: ofEntry("in", func(e *entry) { more(&e.amount) }),
			Want: []string{"the computed totals of account /account/bank are debits 105.01 posted", "its journal entries hash to"}},
		{Name: "what an account had after an entry", Do: ofEntry("in", func(e *entry) { more(&e.creditAfter.creditsPosted) }),
			Want: []string{"the computed totals of account /account/through are debits 0.00 posted 0.00 pending, credits 5.00 posted"}},
		{Name: "an entry that is gone", Do: func(tx *kv.Tx) { entries.Delete(tx, entryOf(tx, "keep", 0).id) },
			Want: []string{"its command made 2 journal entries, but the line records 3", `step "keep": its record has 1 entries`, "account /account/job: its journal entries add up to"}},
		{Name: "an entry too many", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "keep", 0)
			e.id.Counter += 50
			entries.Put(tx, e)
		}, Want: []string{`step "keep": the journal has 1 entries starting at`}},
		{Name: "an entry behind all lines", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "keep", 0)
			e.id.Index += 1000
			entries.Put(tx, e)
		}, Want: []string{"the last 1 entries have no audit line"}},
		{Name: "the kind of an entry", Do: ofEntry("hold4", func(e *entry) { e.kind = lapsed }),
			Want: []string{`it is a expire of hold "hold4", which is not open`, "the computed totals of account /account/b are"}},
		{Name: "an entry of no kind", Do: ofEntry("keep", func(e *entry) { e.kind = 99 }), Want: []string{"unknown kind 99"}},
		{Name: "the time of an entry", Do: ofEntry("keep", func(e *entry) { e.time = 1 }), Want: []string{"out of order: time 1"}},
		{Name: "an effective time behind that of the log", Do: ofEntry("keep", func(e *entry) { e.effective = e.time + 1 }),
			Want: []string{"its times are out of order"}},
		{Name: "an effective time in a closed period", Do: ofEntry("keep", func(e *entry) { e.effective = entryEffective + 1 }),
			Want: []string{"is in a period that was already closed", "the index of back-dated entries"}},
		{Name: "an entry of an unknown account", Do: ofEntry("keep", func(e *entry) { e.credit.Index = 9999 }), Want: []string{"it refers to an unknown account"}},
		{Name: "an entry into another asset", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "keep", 0)
			a, _ := accountsByPath.Find(tx, "/account/unused")
			e.credit = a.id
			entries.Put(tx, e)
		}, Want: []string{"it moves USD from /account/bank to /account/unused, which holds EUR"}},
		{Name: "the part of an entry", Do: ofEntry("keep", func(e *entry) { e.part = 3 }), Want: []string{`it is part 3 of step "keep"`}},
		{Name: "the hold of an entry", Do: ofEntry("c3", func(e *entry) { e.hold = "hold4" }),
			Want: []string{`hold "hold3": the journal shows 0.00 captured, but its record has 3.00`, `hold "hold4": the journal shows 3.00 captured, but its record has 0.00`}},
		{Name: "the accounts of an entry of a hold", Do: func(tx *kv.Tx) {
			e, a := entryOf(tx, "c3", 0), entryOf(tx, "opening", 0)
			e.debit = a.credit
			entries.Put(tx, e)
		}, Want: []string{`its accounts do not match those of hold "hold3"`}},
		{Name: "a capture of more than was held", Do: ofEntry("c3", func(e *entry) { e.amount = money.Amount{Lo: 5000} }),
			Want: []string{`it takes more from hold "hold3" than was held`}},
	}
}

// entryEffective is before all log times.
const entryEffective = 1

func accountDamages() []Damage {
	return []Damage{
		{Name: "what an account has posted", Do: ofAccount("/account/a", func(a *account) { more(&a.debitsPosted) }),
			Want: []string{"account /account/a: its journal entries add up to debits 100.00 posted", "asset USD: debits and credits do not balance"}},
		{Name: "what of an account is pending", Do: ofAccount("/account/b", func(a *account) { more(&a.debitsPending) }),
			Want: []string{"account /account/b: its open holds add up to"}},
		{Name: "what was spent today", Do: ofAccount("/account/b", func(a *account) { more(&a.spent) }),
			Want: []string{"account /account/b: its journal entries spend 59.00 on day", "its record has 59.01"}},
		{Name: "the day of spending", Do: ofAccount("/account/b", func(a *account) { a.day++ }), Want: []string{"account /account/b: its daily spending is stored for day"}},
		{Name: "the path of an account", Do: ofAccount("/account/unused", func(a *account) { a.path = "/account/used" }),
			Want: []string{"account /account/used: it is missing from the access tree"}},
		{Name: "the version of an account", Do: ofAccount("/account/unused", func(a *account) { a.version++ }),
			Want: []string{"account /account/unused: 3 commands changed it after version 0, which does not match its stored version, 4"}},
		{Name: "an overdraft below use", Do: ofAccount("/account/bank", func(a *account) { a.unlimited = false }),
			Want: []string{"is too small for account /account/bank"}},
		{Name: "a ceiling below the balance", Do: ofAccount("/account/b", func(a *account) { a.hasCeiling = true }),
			Want: []string{"a ceiling of 0.00 is too low for account /account/b"}},
		{Name: "a transient account that is not empty", Do: ofAccount("/account/b", func(a *account) { a.kind = transient }),
			Want: []string{"account /account/b: it is transient and open, so it must be empty, but it is not"}},
		{Name: "a closed account that is not empty", Do: ofAccount("/account/b", func(a *account) { a.state = closed }),
			Want: []string{"account /account/b: it is normal and closed, so it must be empty, but it is not"}},
		{Name: "an ephemeral account that is empty", Do: ofAccount("/account/through", func(a *account) { a.kind = ephemeral }),
			Want: []string{"account /account/through: it is ephemeral and has been emptied"}},
		{Name: "an account of no kind", Do: ofAccount("/account/b", func(a *account) { a.kind = 9 }), Want: []string{"account /account/b: unknown kind 9"}},
		{Name: "an account that is missing", Do: func(tx *kv.Tx) {
			a, _ := accountsByPath.Find(tx, "/account/low")
			accounts.Delete(tx, a.id)
		}, Want: []string{"it refers to an unknown account", "its account does not exist", "it has 5 accounts"}},
		{Name: "an account that is gone and there", Do: func(tx *kv.Tx) {
			a, _ := accountsByPath.Find(tx, "/account/unused")
			goneAccounts.Insert(tx, a)
		}, Want: []string{"account /account/unused: it is recorded as removed, but still exists", "1 in the journal, 2 removed accounts stored, 1 removal times stored"}},
		{Name: "what an account had that is gone", Do: func(tx *kv.Tx) {
			a, _ := first(goneAccounts.All(tx))
			more(&a.creditsPosted)
			goneAccounts.Put(tx, a)
		}, Want: []string{"account /account/brief: it was removed at index", "its record has debits 1.00 posted 0.00 pending, credits 1.01 posted"}},
	}
}

func assetDamages() []Damage {
	return []Damage{
		{Name: "the totals of an asset", Do: ofUSD(func(a *asset) { more(&a.totals.creditsPosted) }), Want: []string{"asset USD: its accounts add up to"}},
		{Name: "the accounts of an asset", Do: ofUSD(func(a *asset) { a.accounts++ }), Want: []string{"asset USD: it has 6 accounts and 30 posted entries, but its record counts 7 and 30"}},
		{Name: "the scale of an asset", Do: ofUSD(func(a *asset) { a.scale++ }), Want: []string{`expected the line "create USD, scale 3"`}},
		{Name: "the entries of an asset", Do: ofUSD(func(a *asset) { a.transfers++ }), Want: []string{"its record counts 6 and 31"}},
		{Name: "an asset that is missing", Do: func(tx *kv.Tx) { assets.Delete(tx, "EUR") }, Want: []string{"accounts refer to 1 assets that do not exist"}},
	}
}

func holdDamages() []Damage {
	return []Damage{
		{Name: "what is held", Do: ofHold("hold4", func(h *hold) { more(&h.held) }),
			Want: []string{`hold "hold4": the journal shows 11.00 held, but its record has 11.01`, "account /account/b: its open holds add up to"}},
		{Name: "what was captured", Do: ofHold("hold1", func(h *hold) { more(&h.captured) }), Want: []string{`hold "hold1": the journal shows 5.00 captured, but its record has 5.01`}},
		{Name: "the state of a closed hold", Do: ofHold("hold2", func(h *hold) { h.state = holdExpired }),
			Want: []string{`hold "hold2": the journal shows it as released, but its record says expired`}},
		{Name: "a hold in no state", Do: ofHold("hold2", func(h *hold) { h.state = 77 }), Want: []string{"its record says invalid"}},
		{Name: "a hold that is open again", Do: ofHold("hold2", func(h *hold) { h.state = holdOpen }), Want: []string{`hold "hold2": it has nothing left in the journal, but its record says open`}},
		{Name: "an open hold that is closed", Do: ofHold("hold4", func(h *hold) { h.state = holdReleased }),
			Want: []string{`hold "hold4": it is still open in the journal, but its record says released`, `hold "hold4": it is scheduled to expire`}},
		{Name: "the accounts of a hold", Do: ofHold("hold4", func(h *hold) { h.debit, h.credit = h.credit, h.debit }),
			Want: []string{`hold "hold4": its accounts do not match those of entry`}},
		{Name: "a hold that is missing", Do: func(tx *kv.Tx) { holds.Delete(tx, "hold2") }, Want: []string{`hold "hold2": entry`, "it has no record"}},
		{Name: "a hold that nobody placed", Do: ofHold("hold2", func(h *hold) { h.name = "more" }), Want: []string{`hold "more": no entry placed it`}},
		{Name: "the expiry of a hold", Do: ofHold("hold4", func(h *hold) { h.expires++ }),
			Want: []string{`hold "hold4": its expiry, `, `hold "hold4": it is scheduled to expire at`}},
		{Name: "a hold that did not expire", Do: ofHold("hold4", func(h *hold) { h.expires = h.placed + 1 }), Want: []string{`hold "hold4": it expired at`}},
		{Name: "a lapse of no hold", Do: func(tx *kv.Tx) { holdExpiries.Put(tx, holdExpiry{1, "hold9"}) }, Want: []string{`hold "hold9": it is scheduled to expire at 1`}},
		{Name: "the asset of a hold", Do: ofHold("hold4", func(h *hold) { h.asset = "BIG" }),
			Want: []string{`hold "hold4": its record has {Asset:BIG `, `which placed it, has {Asset:USD `}},
		{Name: "the document of a hold", Do: ofHold("hold4", func(h *hold) { h.document = "cheque1" }),
			Want: []string{`hold "hold4": its record has {Asset:USD `, ` Document:cheque1 `, ` Document: `}},
		{Name: "the time of a hold", Do: ofHold("hold4", func(h *hold) { h.placed = 5 }),
			Want: []string{`hold "hold4": its record has {Asset:USD Placed:1970-01-01T00:00:00.000000005Z `}},
		{Name: "the description of a hold", Do: ofHold("hold4", func(h *hold) { h.description = "more" }),
			Want: []string{` Description:"more"}, but entry `, ` Description:""}`}},
		{Name: "the origin of a hold that is closed", Do: ofHold("hold2", func(h *hold) { h.placed++ }), Want: []string{`hold "hold2": its record has {`}},
		{Name: "a payout that is not of the hold", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "c1", 1)
			e.hold = ""
			entries.Put(tx, e)
		}, Want: []string{`hold "hold1": it is still open in the journal`}},
	}
}

func stepDamages() []Damage {
	return []Damage{
		{Name: "how many entries a step made", Do: ofStep("split", func(s *step) { s.entries++ }), Want: []string{`step "split": the journal has 3 entries`, "its record has 4"}},
		{Name: "the first entry of a step", Do: ofStep("keep", func(s *step) { s.first.Counter++ }), Want: []string{`step "keep": the journal has 1 entries`}},
		{Name: "a step that is missing", Do: func(tx *kv.Tx) { steps.Delete(tx, "keep") }, Want: []string{`step "keep": journal entry`, "it has no record"}},
		{Name: "a step without its entries", Do: ofStep("keep", func(s *step) { s.name = "more" }), Want: []string{`step "more": its record has 1 entries`}},
		{Name: "a plain transfer without an entry", Do: ofStep("keep", func(s *step) { s.name, s.entries = "more", 0 }),
			Want: []string{`step "more": it is a transfer, but has no journal entry`}},
		{Name: "a failure of what was made", Do: func(tx *kv.Tx) {
			failures.Put(tx, failure{name: "keep", kind: "transfer", refusal: fault.Conflict.New("no")})
		}, Want: []string{`step "keep": it is recorded both as successful and as refused`}},
	}
}

func backdatedDamages() []Damage {
	ofSum := func(level uint8, change func(*backdatedSum)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			e := entryOf(tx, "late0", 0)
			s, _ := backdatedSums.Get(tx, sumKeyAt(e.credit, level, e.effective))
			change(&s)
			backdatedSums.Put(tx, s)
		}
	}
	var all []Damage
	for _, level := range []uint8{0, 1, rootLevel} {
		all = append(all, Damage{Name: "a sum of level " + string('0'+rune(level)), Do: ofSum(level, func(s *backdatedSum) { more(&s.credits) }),
			Want: []string{", does not match the journal"}})
	}
	return append(all,
		Damage{Name: "a sum too many", Do: ofSum(1, func(s *backdatedSum) { s.key.prefix += 50 }),
			Want: []string{"should have 6 leaf sums and 18 inner sums, but has 6 and 19"}},
		Damage{Name: "a sum of a nanosecond too many", Do: ofSum(0, func(s *backdatedSum) { s.key.prefix += 50 }),
			Want: []string{"does not match the journal", "but has 7 and"}},
		Damage{Name: "an entry that is not in the order of effective time", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "late1", 0)
			backdatedEntries.Delete(tx, backdatedKey{e.effective, e.id})
		}, Want: []string{"it is missing from the index of back-dated entries", "4 entries are back-dated, but their index has 3 records"}},
		Damage{Name: "what a nanosecond has", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "late2", 0)
			b, _ := backdatedEntries.Get(tx, backdatedKey{e.effective, e.id})
			more(&b.creditSum.credits)
			backdatedEntries.Put(tx, b)
		}, Want: []string{"the stored totals for its effective time do not match"}},
		Damage{Name: "a run", Do: func(tx *kv.Tx) {
			e := entryOf(tx, "late2", 0)
			r, _ := runningTotals.Get(tx, runningTotalKey{e.debit, e.id})
			more(&r.debits)
			runningTotals.Put(tx, r)
		}, Want: []string{"the back-dated entries of account /account/bank add up to 3.00 debits and 0.00 credits at this point, but the stored running total is 3.01 debits"}},
		Damage{Name: "a run too many", Do: func(tx *kv.Tx) {
			runningTotals.Put(tx, runningTotal{key: runningTotalKey{command.ID{Index: 1}, command.ID{Index: 1}}})
		}, Want: []string{"4 records and 9 running totals"}},
		Damage{Name: "a record of no entry", Do: func(tx *kv.Tx) {
			backdatedEntries.Put(tx, backdated{key: backdatedKey{7, command.ID{Index: 7777}}})
		}, Want: []string{"entry 7777.0 is in the index of back-dated entries, but does not exist"}},
	)
}

func periodDamages() []Damage {
	ofPeriod := func(change func(*period)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			p, _ := first(periods.All(tx))
			periods.Delete(tx, periodKey(p.until))
			change(&p)
			periods.Put(tx, p)
		}
	}
	return []Damage{
		{Name: "a period that is gone", Do: func(tx *kv.Tx) {
			p, _ := first(periods.All(tx))
			periods.Delete(tx, periodKey(p.until))
		}, Want: []string{`no such period is stored: close the time up to 20`, `the period "first"`}},
		{Name: "a period that ends before", Do: ofPeriod(func(p *period) { p.until -= 300 }),
			Want: []string{"000500Z, the period \"first\", but the period stored at index", "000200Z, the period \"first\""}},
		{Name: "the name of a period", Do: ofPeriod(func(p *period) { p.name = "other" }), Want: []string{`the period "first", but the period stored`, `the period "other"`}},
		{Name: "the index of a period", Do: ofPeriod(func(p *period) { p.index++ }), Want: []string{`the period "first", but the period stored at index`}},
		{Name: "a period too many", Do: func(tx *kv.Tx) { periods.Put(tx, period{until: 7, name: "more"}) },
			Want: []string{"periods: 2 are closed, but the audit log records only 1"}},
	}
}

func documentDamages() []Damage {
	ofCheque := func(name string, change func(*cheque)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			c, _ := cheques.Get(tx, kv.StringKey(name))
			change(&c)
			cheques.Put(tx, c)
		}
	}
	ofInvoice := func(name string, change func(*invoice)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			i, _ := invoices.Get(tx, kv.StringKey(name))
			change(&i)
			invoices.Put(tx, i)
		}
	}
	ofDocument := func(name string, change func(*document)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			d, _ := findDocument(tx, name)
			change(&d)
			documents.Put(tx, d)
		}
	}
	ofRefund := func(of string, change func(*refundTotal)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			g, _ := refunds.Get(tx, entryOf(tx, of, 0).id)
			change(&g)
			refunds.Put(tx, g)
		}
	}
	return []Damage{
		{Name: "the text of a document", Do: ofDocument("cheque1", func(d *document) { d.text += "more: 1\n" }), Want: []string{`document "cheque1": its text hashes to`}},
		{Name: "the hash of a document", Do: ofDocument("receipt", func(d *document) { d.hash = "x" }), Want: []string{`document "receipt": its text hashes to`, `its record has the hash "x"`}},
		{Name: "who a document names", Do: ofDocument("cheque1", func(d *document) { d.parties[1].path = "/user/x" }),
			Want: []string{`document "cheque1": its record has the principals /user/operator#`, ` /user/x#`, `its text names [/user/operator /user/operator]`}},
		{Name: "which of the name a document names", Do: ofDocument("cheque1", func(d *document) { d.parties[1].nodeID-- }),
			Want: []string{`cheque "cheque1": its writer and recipient are /user/operator#0 /user/operator#`}},
		{Name: "which of the name a receipt names", Do: ofDocument("receipt", func(d *document) { d.parties[0].nodeID += 1 << 32 }),
			Want: []string{`document "receipt": its record has the principals /user/operator#`}},
		{Name: "the delegate of a receipt", Do: ofDocument("receipt", func(d *document) { d.parties[1].nodeID-- }),
			Want: []string{`the delegate of its hold is /user/operator#`}},
		{Name: "who may cash a cheque", Do: ofCheque("cheque1", func(c *cheque) { c.recipient.nodeID++ }), Want: []string{`cheque "cheque1": its writer and recipient are`}},
		{Name: "who wrote a cheque", Do: ofCheque("cheque1", func(c *cheque) { c.writer.path = "/user/x" }), Want: []string{`cheque "cheque1": its writer and recipient are /user/x#0`}},
		{Name: "an account that a document names", Do: func(tx *kv.Tx) {
			other, _ := findDocument(tx, "exchange")
			ofDocument("cheque1", func(d *document) { d.accounts[0] = other.accounts[1] })(tx)
		}, Want: []string{`document "cheque1": it is indexed under account /account/b`, `document "cheque1": its text names account /account/bank, but it is not indexed under that account`}},
		{Name: "what a cheque is for", Do: ofCheque("cheque3", func(c *cheque) { c.resource = "more" }),
			Want: []string{`document "cheque3": its text has resource "\"r\"", but its record has "\"more\""`}},
		{Name: "how often a cheque can be cashed", Do: ofCheque("cheque1", func(c *cheque) { c.uses = 9 }),
			Want: []string{`document "cheque1": its text has uses "3", but its record has "9"`}},
		{Name: "when an invoice is due", Do: ofInvoice("invoice1", func(i *invoice) { i.due = 7 }),
			Want: []string{`document "invoice1": its text has due "", but its record has "1970-01-01T00:00:00.000000007Z"`}},
		{Name: "a deadline that is missing", Do: func(tx *kv.Tx) {
			c, _ := cheques.Get(tx, kv.StringKey("cheque1"))
			deadlines.Delete(tx, deadline{c.expires, c.name})
		}, Want: []string{`document "cheque1": its deadline, `}},
		{Name: "a deadline of nothing", Do: func(tx *kv.Tx) { deadlines.Put(tx, deadline{1, "cheque9"}) },
			Want: []string{"have a deadline, but"}},
		{Name: "what was cashed", Do: ofCheque("cheque1", func(c *cheque) { more(&c.cashed) }),
			Want: []string{`cheque "cheque1": the journal shows 4.00 cashed in 2 uses, but its record has 4.01 in 2`}},
		{Name: "how often a spent cheque was cashed", Do: ofCheque("cheque2", func(c *cheque) { c.used = 2 }),
			Want: []string{`cheque "cheque2": the journal shows 2.00 cashed in 1 uses, but its record has 2.00 in 2`}},
		{Name: "a cheque that is spent and was not cashed", Do: ofCheque("cheque3", func(c *cheque) { c.used, c.version = 1, 3 }),
			Want: []string{"cheques: the counts differ: 3 records, of which 2 are used up, but 3 documents, and 1 used up in the journal"}},
		{Name: "the ceiling of a cheque", Do: ofCheque("cheque1", func(c *cheque) { c.ceiling = money.Amount{Lo: 300} }),
			Want: []string{`cheque "cheque1": 4.00 was cashed in 2 uses, which exceeds its limit of 3.00 in 3 uses`}},
		{Name: "the expiry of a cheque", Do: ofCheque("cheque1", func(c *cheque) { c.expires = 1 }), Want: []string{`it cashes cheque "cheque1", which is drawn on another account or had expired`}},
		{Name: "the version of a cheque", Do: ofCheque("cheque3", func(c *cheque) { c.version++ }), Want: []string{`cheque "cheque3": it was changed by 2 steps, but its stored version is 3`}},
		{Name: "a cheque that is missing", Do: func(tx *kv.Tx) { cheques.Delete(tx, "cheque1") },
			Want: []string{`document "cheque1", which does not exist`, "cheques: the counts differ: 2 records, of which 1 are used up, but 3 documents"}},
		{Name: "what was paid of an invoice", Do: ofInvoice("invoice1", func(i *invoice) { more(&i.paid) }),
			Want: []string{`invoice "invoice1": the journal shows a total of 5.00, with 3.00 paid, 0.00 credited and 0.00 refunded in 2 steps, but its record has 5.00, 3.01, 0.00 and 0.00 in 2 steps`}},
		{Name: "what was credited of an invoice", Do: ofInvoice("invoice2", func(i *invoice) { more(&i.credited) }),
			Want: []string{`invoice "invoice2": the journal shows a total of 5.00, with 4.00 paid, 1.00 credited and 0.00 refunded in 3 steps`}},
		{Name: "what was refunded of an invoice", Do: ofInvoice("invoice1", func(i *invoice) { more(&i.refunded) }),
			Want: []string{`3.00 paid, 0.00 credited and 0.00 refunded in 2 steps, but its record has 5.00, 3.00, 0.00 and 0.01 in 2`}},
		{Name: "an invoice that is void", Do: ofInvoice("invoice2", func(i *invoice) { i.void = true }),
			Want: []string{`invoice "invoice2": its amounts are inconsistent: total 5.00, paid 4.00, credited 1.00, refunded 0.00, void true`}},
		{Name: "the accounts of an invoice", Do: ofInvoice("invoice1", func(i *invoice) { i.revenue.Index++ }),
			Want: []string{`its accounts do not match those of invoice "invoice1"`}},
		{Name: "an invoice that is settled", Do: ofInvoice("invoice1", func(i *invoice) { i.name, i.paid = "more", i.total }),
			Want: []string{"invoices: the counts differ: 4 records and 3 documents; 3 invoices are complete in the journal, and 4 in the records"}},
		{Name: "an entry of no step of an invoice", Do: ofStep("pay1", func(s *step) { s.kind = "hold" }), Want: []string{`step "pay1" is not a kind of step that can change invoice "invoice1"`}},
		{Name: "what was refunded", Do: ofRefund("late1", func(g *refundTotal) { more(&g.amount) }), Want: []string{`step "late1": the journal shows 0.40 refunded, but the stored total is 0.41`}},
		{Name: "what was refunded as a whole", Do: ofRefund("late2", func(g *refundTotal) { more(&g.amount) }), Want: []string{`step "late2": the journal shows 1.00 refunded, but the stored total is 1.01`}},
		{Name: "a refund that is not kept", Do: func(tx *kv.Tx) { refunds.Delete(tx, entryOf(tx, "late1", 0).id) },
			Want: []string{"refunds: 1 refunded entries have no stored refund total; the journal shows 1 full refunds, and 1 are stored"}},
		{Name: "a refund of no entry", Do: ofRefund("late1", func(g *refundTotal) { g.entry.Index = 9999 }), Want: []string{"a refund is stored for entry 9999."}},
		{Name: "a refund of something else", Do: ofEntry("refund1", func(e *entry) { e.of = "opening" }), Want: []string{`it is a refund of step "opening", which made no matching payment`}},
		{Name: "a refund of more than was moved", Do: ofEntry("refund1", func(e *entry) { e.amount = money.Amount{Lo: 101} }),
			Want: []string{`step "late1": 1.01 was refunded, which is more than the 1.00 that it paid`}},
		{Name: "an account that went at another time", Do: func(tx *kv.Tx) {
			d, _ := first(departures.All(tx))
			departures.Delete(tx, d.key)
			d.key.index++
			departures.Put(tx, d)
		}, Want: []string{"account /account/brief: it was removed, but no removal is recorded after its last journal entry"}},
	}
}

func auditDamages() []Damage {
	ofLine := func(change func(*audit.Line)) func(*kv.Tx) {
		return func(tx *kv.Tx) {
			e := entryOf(tx, "split", 0)
			l, _ := first(auditLinesAfter(tx, e.id))
			change(&l)
			audit.Lines.Put(tx, l)
		}
	}
	return []Damage{
		{Name: "who did something", Do: ofLine(func(l *audit.Line) { l.Principal = "/user/other" }), Want: []string{"the computed chain hash is"}},
		{Name: "what was done", Do: ofLine(func(l *audit.Line) { l.What += "." }), Want: []string{"the computed chain hash is"}},
		{Name: "the time of a line", Do: ofLine(func(l *audit.Line) { l.Time = 5 }), Want: []string{"its time, 1970-01-01T00:00:00.000000005Z, is earlier than"}},
		{Name: "the hash of a line", Do: ofLine(func(l *audit.Line) { l.Hash = "x" }), Want: []string{"the computed chain hash is", "the line records 78"}},
		{Name: "how many entries a line has", Do: ofLine(func(l *audit.Line) { l.Entries++ }), Want: []string{"its command made 5 journal entries, but the line records 6"}},
		{Name: "the hash of the entries of a line", Do: ofLine(func(l *audit.Line) { l.Digest = "y" }), Want: []string{"its journal entries hash to", "the line records 79"}},
		{Name: "a line that is missing", Do: func(tx *kv.Tx) {
			l, _ := first(auditLinesAfter(tx, entryOf(tx, "split", 0).id))
			audit.Lines.Delete(tx, l.ID)
		}, Want: []string{"its command made 6 journal entries, but the line records 1", "the hash chain ends with", "after 33 lines"}},
		{Name: "the last lines", Do: func(tx *kv.Tx) {
			for _, l := range lastLines(tx, 2) {
				audit.Lines.Delete(tx, l.ID)
			}
		}, Want: []string{"after 32 lines, but the stored head is", "after 34"}},
		{Name: "the head of the chain", Do: func(tx *kv.Tx) { audit.Heads.Delete(tx, audit.TheHead) }, Want: []string{"but the stored head is  after 0"}},
	}
}

func lastLines(r kv.Reader, n int) (all []audit.Line) {
	for l := range audit.Lines.All(r) {
		all = append(all, l)
	}
	return all[len(all)-n:]
}

func indexDamages() []Damage {
	return []Damage{
		{Name: "an index of entries", Delete: "ledger/entry_by_account\x00", Want: []string{"index ledger/entry_by_account has no entry"}},
		{Name: "an index of entries with effective time", Delete: "ledger/backdated_by_account\x00", Want: []string{"index ledger/backdated_by_account has no entry"}},
		{Name: "an index of holds", Delete: "ledger/hold_by_account\x00", Want: []string{"index ledger/hold_by_account has no entry"}},
		{Name: "an index of lines by principal", Delete: "ledger/audit_by_principal\x00", Want: []string{"index ledger/audit_by_principal has no entry"}},
		{Name: "an index of lines by account", Delete: "ledger/audit_by_account\x00", Want: []string{"index ledger/audit_by_account has no entry"}},
		{Name: "an index of accounts that are gone", Delete: "ledger/account_gone_by_path\x00", Want: []string{"index ledger/account_gone_by_path has no entry"}},
		{Name: "an entry of an index too many", Put: "ledger/hold_by_account\x00xyz", Want: []string{`index ledger/hold_by_account: entry "xyz" belongs to no record`}},
		{Name: "a record that is none", Put: "ledger/hold\x00hold2\x00", Want: []string{`the state cannot be read further: state: table ledger/hold: key "ledger/hold\x00hold2\x00"`}},
	}
}

// textDamages are of texts that are found, and that no message can hold as they are.
func textDamages() []Damage {
	return []Damage{
		{Name: "a bit of a path", Do: ofAccount("/account/b", func(a *account) { a.path = "/account/\xe2" }), Want: []string{"/account/?"}},
		{Name: "a bit of an asset", Do: ofHold("hold4", func(h *hold) { h.asset = "US\xc4" }), Want: []string{`hold "hold4": its record has {Asset:US? `}},
		{Name: "an asset of much", Do: ofHold("hold4", func(h *hold) { h.asset = strings.Repeat("é", 1000) }), Want: []string{"éé..."}},
		{Name: "an asset of much, and one byte", Do: ofHold("hold4", func(h *hold) { h.asset = "x" + strings.Repeat("é", 1000) }), Want: []string{"éé..."}},
		{Name: "a bit of the key of an index", Put: "ledger/hold_by_account\x00\xff\xfe", Want: []string{"index ledger/hold_by_account: entry"}},
		{Name: "a bit of a record that is none", Put: "ledger/hold\x00\xff\xfe\x00", Want: []string{"the state cannot be read further: "}},
	}
}

// archiveDamages are for books whose audit lines were all dropped.
func archiveDamages() []Damage {
	return []Damage{
		{Name: "an entry", Do: ofEntry("split", func(e *entry) { e.description = "forged" }), Want: []string{"the entries of the archived audit lines hash to"}},
		{Name: "the hash of the entries", Do: func(tx *kv.Tx) {
			a := loadArchived(tx)
			a.journal = "forged"
			archives.Put(tx, a)
		}, Want: []string{"no line records that the log was archived"}},
	}
}
