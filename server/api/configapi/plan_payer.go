package configapi

import (
	"cmp"
	"math"
	"slices"
	"strings"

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
	if len(n.Payers) > maxStatedPayers {
		return fault.Invalid.New("%s has too many payers: the limit is %d for each project of a file", n.Path, maxStatedPayers)
	}
	matches, err := n.matchPayers()
	if err != nil {
		return err
	}
	n.checkNoOverlap(matches)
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
			n.addPayer(m)
		case m.want != nil:
			n.changePayer(m)
		}
	}
	return nil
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
		matches = append(matches, &payerMatch{id: payer.Id, have: have, resources: have.Resources, start: configfile.Nanos(have.Start), isDropped: n.prunes})
	}
	for _, want := range n.Payers {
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
			// The entry stands for the payer in force only if no other does, and it does not name other accounts.
			if i >= 0 && matches[i].want == nil && (want.Accounts == nil || slices.Equal(want.Accounts, matches[i].have.Accounts)) {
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

// checkNoOverlap refuses two payers for the same resource and time, because adding one would cut the other.
func (n *nodePlan) checkNoOverlap(matches []*payerMatch) {
	for _, m := range matches {
		for _, other := range matches {
			if m.want == nil || other == m || other.isDropped || m.start >= other.end() || other.start >= m.end() {
				continue
			}
			if slices.ContainsFunc(m.resources, func(resource string) bool { return slices.Contains(other.resources, resource) }) {
				const message = "%s of %s overlaps %s: give the earlier one an end, or prune the one that the file lacks"
				n.fail(m.want.Line, fault.Conflict.New(message, m.key(), n.Path, other.key()).With("path", string(n.Path)))
			}
		}
	}
}

func (n *nodePlan) addPayer(m *payerMatch) {
	want := m.want
	e := n.edit(m.key(), want.Line)
	e.required("accounts", len(want.Accounts) > 0)
	n.checkExists(want.Line, slices.Concat(want.Accounts, want.Resources)...)
	req := &pb.SetPayerRequest{
		Project: string(n.Path), Accounts: want.Accounts, Resources: want.Resources, Shares: want.Shares, Most: want.Most,
		EndUnixNanos: configfile.Nanos(want.End), KeepOthers: true,
	}
	if want.Start != "" {
		req.StartUnixNanos = max(m.start, n.v.Time)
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
