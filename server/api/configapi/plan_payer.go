package configapi

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"acquired/fsm/core/path"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

// A payer is identified by its resources and its start, and all starts in the past count as the same. A file therefore
// never changes who paid for earlier usage.

// maxStatedPayers is the cluster's own limit. It bounds the comparison of each payer with each other.
const maxStatedPayers = 400

// describePayer returns a stored payer as a file writes it.
func describePayer(stored *pb.Payer, now int64) *configfile.Payer {
	payer := &configfile.Payer{
		Resources: slices.Sorted(slices.Values(stored.Resources)), Accounts: stored.Accounts,
		Most: limitOf(stored.Most), End: endText(stored.UntilUnixNanos),
	}
	for _, share := range stored.Shares {
		payer.Shares = append(payer.Shares, configfile.Amount(share))
	}
	if stored.FromUnixNanos > now {
		payer.Start = configfile.Time(stored.FromUnixNanos)
	}
	return payer
}

// payerMatch is a payer of the cluster, of the file, or of both.
type payerMatch struct {
	id uint32
	// have or want may be nil.
	have, want *configfile.Payer
	// resources are sorted, and start is 0 for a payer that has started.
	resources []string
	start     int64
	// began is the real start of a payer of the cluster.
	began     int64
	isDropped bool
}

func (m *payerMatch) key() string {
	name := strings.Join(m.resources, ", ")
	if m.start != 0 {
		name += " from " + configfile.Time(m.start)
	}
	return "payers" + entryKey(name)
}

func endOf(payer *configfile.Payer) int64 { return cmp.Or(configfile.Nanos(payer.End), math.MaxInt64) }

// end returns the end that the payer will have.
func (m *payerMatch) end() int64 {
	if m.have != nil && (m.want == nil || m.want.End == "") {
		return endOf(m.have)
	}
	return endOf(m.want)
}

// turn orders the steps so that each payer makes room before another takes it.
func (m *payerMatch) turn() int {
	switch {
	case m.isDropped:
		return 0
	case m.have == nil:
		return 3
	case m.end() < endOf(m.have):
		return 1
	}
	return 2
}

func (n *nodePlan) planPayers() error {
	if n.Payers == nil {
		return nil
	}
	if n.checkPayerLimits(); n.err != nil {
		return nil
	}
	matches, err := n.matchPayers()
	if err != nil {
		return err
	}
	if n.checkNoOverlap(matches); n.err != nil {
		return nil
	}
	slices.SortStableFunc(matches, func(a, b *payerMatch) int {
		return cmp.Or(cmp.Compare(a.turn(), b.turn()), cmp.Compare(a.start, b.start))
	})
	for _, m := range matches {
		switch {
		case m.isDropped:
			e := n.edit(m.key(), n.Line)
			e.record("", configfile.Describe(m.have), "")
			e.submit(phaseFunds, &pb.ChangePayerRequest{Project: string(n.Path), Id: m.id, EndNow: m.start == 0, Remove: m.start != 0})
		case m.have == nil:
			n.addPayer(m, matches)
		case m.want != nil:
			n.changePayer(m)
		}
	}
	return nil
}

// checkPayerLimits comes before the comparisons, which are quadratic.
func (n *nodePlan) checkPayerLimits() {
	if len(n.Payers) > maxStatedPayers {
		n.fail(n.Line, fault.Invalid.New("%s has too many payers: the limit is %d for each project of a file", n.Path, maxStatedPayers))
	}
	for _, want := range n.Payers {
		n.checkCount(want.Line, "resources in the payer", len(want.Resources), project.MaxPaidFor)
		n.checkCount(want.Line, "accounts in the payer", len(want.Accounts), project.MaxPaying)
	}
}

func (n *nodePlan) matchPayers() (matches []*payerMatch, err error) {
	var stored []*pb.Payer
	if n.stored != nil {
		if stored, err = n.payers(n.Path); err != nil {
			return nil, err
		}
	}
	for _, payer := range stored {
		have := describePayer(payer, n.v.Time)
		matches = append(matches, &payerMatch{
			id: payer.Id, have: have, resources: have.Resources,
			start: configfile.Nanos(have.Start), began: payer.FromUnixNanos, isDropped: n.prunes,
		})
	}
	for _, want := range n.Payers {
		n.chargeComparisons(len(matches) * len(want.Resources))
		slices.Sort(want.Resources)
		start := configfile.Nanos(want.Start)
		if start >= endOf(want) {
			n.fail(want.Line, fault.Invalid.New("the payer must end after its start"))
		}
		if start <= n.v.Time {
			start = 0
		}
		i := slices.IndexFunc(matches, func(m *payerMatch) bool { return m.start == start && slices.Equal(m.resources, want.Resources) })
		switch {
		case n.hasEnded(want.End):
			if i >= 0 && matches[i].isEndedBy(want) {
				matches[i].isDropped = true
			}
		case i < 0:
			matches = append(matches, &payerMatch{want: want, resources: want.Resources, start: start})
		case matches[i].want != nil:
			n.fail(want.Line, fault.Invalid.New("this payer has the same resources and period as the one on line %d: give that one an end, and this one a start", matches[i].want.Line))
		default:
			matches[i].want, matches[i].isDropped = want, false
		}
	}
	return matches, nil
}

// isEndedBy reports whether an entry whose end has passed stands for this payer in force. A payer that began at that end
// or later is its successor. Neither does it stand for one that has other accounts, or another entry.
func (m *payerMatch) isEndedBy(ended *configfile.Payer) bool {
	if m.want != nil || m.began >= endOf(ended) {
		return false
	}
	return ended.Accounts == nil || slices.Equal(ended.Accounts, m.have.Accounts)
}

// checkNoOverlap refuses two payers for the same resource and time, because adding one would cut the other.
func (n *nodePlan) checkNoOverlap(matches []*payerMatch) {
	type period struct {
		*payerMatch
		until int64
	}
	byResource := make(map[string][]period)
	for _, m := range matches {
		if m.isDropped {
			continue
		}
		own := period{m, m.end()}
		for _, resource := range m.resources {
			n.chargeComparisons(len(byResource[resource]))
			for _, other := range byResource[resource] {
				if own.start < other.until && other.start < own.until && (own.want != nil || other.want != nil) {
					n.failOverlap(m, other.payerMatch)
					return
				}
			}
			byResource[resource] = append(byResource[resource], own)
		}
	}
}

// failOverlap refuses two payers, of which at least one is in the file.
func (n *nodePlan) failOverlap(m, other *payerMatch) {
	if m.want == nil {
		m, other = other, m
	}
	const message = "%s of %s overlaps %s: give the earlier one an end, or prune the one that the file lacks"
	n.fail(m.want.Line, fault.Conflict.New(message, m.key(), n.Path, other.key()).With("path", string(n.Path)))
}

// startOfNew returns the start for the request that adds a payer, which is never in the past.
//
// SetPayer reads 0 as "now" only if the project has its own payer for one of the resources, and otherwise goes back to
// the first of the month. Where it can, the request says 0: that payer goes on paying until the request is applied.
func (n *nodePlan) startOfNew(m *payerMatch, matches []*payerMatch) int64 {
	if m.start != 0 {
		return m.start
	}
	for _, other := range matches {
		if other.have == nil || other.start != 0 {
			continue
		}
		n.chargeComparisons(len(other.resources) * len(m.resources))
		for _, paid := range other.resources {
			if slices.ContainsFunc(m.resources, func(resource string) bool { return path.Path(paid).Covers(path.Path(resource)) }) {
				return 0
			}
		}
	}
	return n.v.Time
}

func (n *nodePlan) addPayer(m *payerMatch, matches []*payerMatch) {
	want := m.want
	e := n.edit(m.key(), want.Line)
	e.required("accounts", len(want.Accounts) > 0)
	n.checkExists(want.Line, slices.Concat(want.Accounts, want.Resources)...)
	req := &pb.SetPayerRequest{
		Project: string(n.Path), Accounts: want.Accounts, Resources: want.Resources, Shares: want.Shares, Most: want.Most,
		StartUnixNanos: n.startOfNew(m, matches), EndUnixNanos: configfile.Nanos(want.End), KeepOthers: true,
	}
	added := *want
	added.Resources, added.Start = nil, "" // the key has them
	e.record("", "", configfile.Describe(&added))
	e.submit(phaseFunds, req)
}

func (n *nodePlan) changePayer(m *payerMatch) {
	have, want := m.have, m.want
	e := n.edit(m.key(), want.Line)
	req := &pb.ChangePayerRequest{Project: string(n.Path), Id: m.id}
	hasNewAccounts := e.list("accounts", have.Accounts, want.Accounts)
	if hasNewAccounts {
		if len(want.Accounts) == 0 {
			n.fail(want.Line, fault.Invalid.New("a payer needs an account: to end it, give it an end"))
		}
		n.checkExists(want.Line, want.Accounts...)
		req.Accounts = want.Accounts
	}
	// New accounts take nothing over that the file states, because they may be in another asset.
	if e.list("shares", have.Shares, want.Shares) || hasNewAccounts && want.Shares != nil {
		req.Shares, req.InTurn = want.Shares, len(want.Shares) == 0
	}
	if e.value("most", have.Most, want.Most) || hasNewAccounts && want.Most != "" {
		req.Most = &want.Most
	}
	if e.value("end", cmp.Or(have.End, configfile.Never), want.End) {
		req.EndUnixNanos = new(configfile.Nanos(want.End))
	}
	e.submit(phaseFunds, req)
}
