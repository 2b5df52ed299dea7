package report

import (
	"cmp"
	"math/big"
	"slices"
	"strconv"

	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file lists the corrections in a statement from postings (the entries of the monthly finance files). Bills and
// expenses store only the totals of corrections. A note describes a single correction, with its reason and jobs. The
// statement lists the notes, and then the part of each total that no note explains. That remainder consists of
// corrections from before format 6, and of credits that lapsed because the cost fell.

// maxNamedCorrections is how many corrections of a project keep their reason and jobs. The rest are added up.
const maxNamedCorrections = 500

// correctedCharge is something that was corrected in a month.
type correctedCharge struct {
	month    int64
	asset    string
	resource path.Path
	// period is the corrected month. Charges without a bill have none.
	period string
}

// billedCorrection identifies one total of corrections. Its reason is empty for a change of usage or price.
type billedCorrection struct {
	correctedCharge
	reason string
}

func (p *postedProject) readNotes(month int64) {
	for n := range posting.NotesOf(p.v, month, p.project.NodeID) {
		kind := kindAdjustment
		if billed, ok := billedAs(&n); ok {
			kind = kindCorrection
			p.unexplained.Add(billed, schema.Sub(nil, n.Amount))
			p.hasNotes[billed.correctedCharge] = true
		}
		if p.coversMonth(month) {
			p.addNote(kind, n)
		}
	}
}

// billedAs returns the total that includes a note's amount. It returns false if the note changed the usage of an open
// month, or only changed who pays.
func billedAs(n *posting.Note) (_ billedCorrection, ok bool) {
	onBill := correctedCharge{n.Month, n.Asset, n.Resource, schema.MonthName(n.UsageMonth)}
	switch n.Kind {
	case posting.CostChanged:
		return billedCorrection{onBill, ""}, n.UsageMonth != n.Month
	case posting.CreditChanged:
		return billedCorrection{onBill, n.Reason}, true
	case posting.UnbilledChanged:
		return billedCorrection{correctedCharge{n.MadeIn, n.Asset, n.Resource, ""}, n.Reason}, true
	}
	return billedCorrection{}, false
}

// reasonRefund stands in for the reason of a refund that has none, such as that of a claim.
const reasonRefund = "a payment was refunded"

func (p *postedProject) addNote(kind string, n posting.Note) {
	l := statementLine{
		kind: kind, project: string(p.project.Path), resource: p.names.Of(n.Resource), period: schema.MonthName(n.UsageMonth),
		reason: "more corrections",
	}
	if n.Kind == posting.Reassigned {
		l.account = p.names.Of(n.Account.Path)
		l.allocation = AllocationOf(p.v, &posting.Posting{Account: n.Account})
	}
	if p.named < maxNamedCorrections {
		p.named++
		l.reason, l.jobs = cmp.Or(n.Reason, reasonRefund), &n.Jobs
	}
	p.assetPart(n.Asset).add(l, n.Amount)
}

// addUnexplained adds the corrections that have no note.
func (p *postedProject) addUnexplained() {
	var totals schema.Tally[correctedCharge]
	for _, c := range p.unexplained.Keys {
		totals.Add(c.correctedCharge, p.unexplained.Sums[c])
	}
	postings := p.groupPostings()
	for _, c := range p.unexplained.Keys {
		amount := p.unexplained.Sums[c]
		// Erasing a person can make the reasons of a note and its total differ, so compare across all reasons.
		isExplained := p.hasNotes[c.correctedCharge] && totals.Sums[c.correctedCharge].Sign() == 0
		if !p.coversMonth(c.month) || amount.Sign() == 0 || isExplained {
			continue
		}
		// If postings add up to exactly the remainder, list those, because they have reasons and jobs.
		if sumOfPostings(postings[c]).Cmp(amount) == 0 {
			p.addAsNotes(postings[c])
			continue
		}
		l := statementLine{kind: kindCorrection, project: string(p.project.Path), resource: p.names.Of(c.resource)}
		l.period, l.reason = c.period, item.DescribeCredit(c.reason)
		if c.period == "" {
			l.period, l.reason = schema.MonthName(c.month), cmp.Or(c.reason, reasonRefund)
		}
		p.assetPart(c.asset).add(l, amount)
	}
}

// groupPostings returns the postings that may explain each sum.
func (p *postedProject) groupPostings() map[billedCorrection][]posting.Posting {
	groups := make(map[billedCorrection][]posting.Posting)
	for _, entry := range p.withReasons {
		onBill := correctedCharge{entry.FileMonth, entry.Asset, entry.Resource, schema.MonthName(entry.UsageMonth)}
		unbilled := correctedCharge{entry.FileMonth, entry.Asset, entry.Resource, ""}
		for _, c := range []billedCorrection{{onBill, entry.Reason}, {unbilled, entry.Reason}, {onBill, ""}} {
			if p.unexplained.Sums[c] != nil {
				groups[c] = append(groups[c], entry)
				break
			}
		}
	}
	return groups
}

func sumOfPostings(postings []posting.Posting) *big.Int {
	sum := new(big.Int)
	for _, entry := range postings {
		sum.Add(sum, entry.Amount)
	}
	return sum
}

func (p *postedProject) addAsNotes(postings []posting.Posting) {
	for _, entry := range postings {
		p.addNote(kindCorrection, p.noteOf(&entry, posting.CostChanged))
	}
}

func (p *postedProject) noteOf(entry *posting.Posting, kind posting.NoteKind) posting.Note {
	note := entry.Note(kind)
	note.Account = entry.Account
	note.Jobs = posting.AbridgeJobs(p.shownJobs(entry))
	if entry.NamesErasedPerson(p.v) {
		note.Reason = "the reason was erased"
	}
	return note
}

// shownJobs returns a posting's job ids. It shortens Slurm's run ids from JOBID-SUBMITTIME to JOBID.
func (p *postedProject) shownJobs(entry *posting.Posting) []string {
	_, isSlurm := meter.SlurmResources.Get(p.v, schema.NodeID(tree.RefTo(p.v, entry.Resource).NodeID))
	jobs := slices.Clone(entry.Jobs)
	for i, id := range jobs {
		job := meter.SlurmJobOf(id)
		if _, err := strconv.ParseUint(job, 10, 64); isSlurm && err == nil {
			jobs[i] = job
		}
	}
	return jobs
}
