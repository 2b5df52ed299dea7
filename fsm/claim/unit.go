package claim

import (
	"math"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// A pool is a resource whose units have identities: plain numbers, IPv4 addresses or IPv6 addresses. This file
// parses and formats ranges of such units, and does arithmetic on them.

// unitKind is the type of a pool's units. The values are stored, so they must not change.
type unitKind uint8

const (
	// noUnits marks a resource that is not a pool.
	noUnits unitKind = iota
	numbers
	addresses4
	addresses6
)

// String returns the name of the kind, for messages.
func (s unitKind) String() string {
	return [...]string{"no units", "numbers", "IPv4 addresses", "IPv6 addresses"}[s]
}

// unit is one element of a pool, as a 128-bit number.
type unit struct{ hi, lo uint64 }

// plus returns u + n. The caller must rule out an overflow.
func (u unit) plus(n uint64) unit {
	lo, carry := bits.Add64(u.lo, n, 0)
	return unit{u.hi + carry, lo}
}

func (u unit) minus(n uint64) unit {
	lo, borrow := bits.Sub64(u.lo, n, 0)
	return unit{u.hi - borrow, lo}
}

func (u unit) compare(v unit) int {
	switch {
	case u == v:
		return 0
	case u.hi < v.hi || u.hi == v.hi && u.lo < v.lo:
		return -1
	}
	return 1
}

func (u unit) before(v unit) bool { return u.compare(v) < 0 }

// span is a range of units, both ends included.
type span struct{ first, last unit }

func (s *span) fields(f kv.Fields) kv.Fields {
	return f.Uint(&s.first.hi, &s.first.lo, &s.last.hi, &s.last.lo)
}

// length returns the number of units in the range, capped at math.MaxUint64.
func (s span) length() uint64 {
	lo, borrow := bits.Sub64(s.last.lo, s.first.lo, 0)
	if s.last.hi-s.first.hi-borrow > 0 || lo == math.MaxUint64 {
		return math.MaxUint64
	}
	return lo + 1
}

// totalLength returns the number of units in all the ranges, capped at math.MaxUint64.
func totalLength(all []span) (n uint64) {
	for _, s := range all {
		n += s.length()
		if n < s.length() { // overflow
			return math.MaxUint64
		}
	}
	return n
}

// overlaps reports whether two ranges have a unit in common.
func (s span) overlaps(t span) bool { return !s.last.before(t.first) && !t.last.before(s.first) }

// subtract returns the parts of s that are outside t. The two ranges must overlap.
func (s span) subtract(t span) (left []span) {
	if s.first.before(t.first) {
		left = append(left, span{s.first, t.first.minus(1)})
	}
	if t.last.before(s.last) {
		left = append(left, span{t.last.plus(1), s.last})
	}
	return left
}

// subtractSpans returns the parts of all that are outside others. Ranges within one list must not overlap.
func subtractSpans(all, others []span) []span {
	for _, o := range others {
		var left []span
		for _, s := range all {
			if s.overlaps(o) {
				left = append(left, s.subtract(o)...)
			} else {
				left = append(left, s)
			}
		}
		all = left
	}
	return all
}

// parseSpans parses ranges of units, sorts them and merges adjacent ones. They must be of one kind, and must
// not overlap.
func parseSpans(texts []string) (kind unitKind, all []span, err error) {
	if len(texts) > MaxRanges {
		return 0, nil, fault.Invalid.New("too many ranges of units: %d given, and the limit is %d", len(texts), MaxRanges)
	}
	for i, text := range texts {
		textKind, s, err := parseSpan(text)
		switch {
		case err != nil:
			return 0, nil, err
		case i > 0 && textKind != kind:
			return 0, nil, fault.Invalid.New("cannot mix kinds of units: %s are %s, but the earlier units are %s", text, textKind, kind)
		}
		kind = textKind
		all = append(all, s)
	}
	slices.SortFunc(all, compareSpans)
	for i := 1; i < len(all); i++ {
		if all[i-1].overlaps(all[i]) {
			return 0, nil, fault.Invalid.New("the units %s overlap with another range in the list", kind.format(all[i]))
		}
	}
	return kind, mergeSpans(all), nil
}

// NormalRanges returns the ranges of a pool as Resources would show them: sorted and merged.
func NormalRanges(texts []string) ([]string, error) {
	kind, all, err := parseSpans(texts)
	return kind.formatAll(all), err
}

func compareSpans(a, b span) int { return a.first.compare(b.first) }

// mergeSpans sorts ranges in place, and merges adjacent ones. They must not overlap.
func mergeSpans(all []span) []span {
	slices.SortFunc(all, compareSpans)
	joined := all[:0]
	for _, s := range all {
		if n := len(joined); n > 0 && joined[n-1].last.plus(1) == s.first {
			joined[n-1].last = s.last
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// parseSpan parses a number or an IP address, a range of either such as "5000-5003", or a CIDR network.
func parseSpan(text string) (kind unitKind, s span, err error) {
	if network, err := netip.ParsePrefix(text); err == nil {
		first := network.Masked().Addr()
		kind, s.first = unitOfAddress(first)
		hostBits := first.BitLen() - network.Bits()
		// The last address of the network has all host bits set.
		s.last = s.first
		s.last.lo |= 1<<min(hostBits, 64) - 1
		if hostBits > 64 {
			s.last.hi |= 1<<(hostBits-64) - 1
		}
		return kind, s, nil
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	kind, first, ok1 := parseUnit(from)
	lastKind, last, ok2 := parseUnit(to)
	if !ok1 || !ok2 || lastKind != kind || last.before(first) {
		return 0, span{}, fault.Invalid.New(`invalid units %.80q: use a form such as "7", "5000-5003", "192.0.2.7" or "192.0.2.0/28"`, text)
	}
	return kind, span{first, last}, nil
}

func parseUnit(text string) (unitKind, unit, bool) {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return numbers, unit{lo: n}, true
	}
	a, err := netip.ParseAddr(text)
	if err != nil || a.Zone() != "" {
		return 0, unit{}, false
	}
	kind, u := unitOfAddress(a)
	return kind, u, true
}

func unitOfAddress(a netip.Addr) (unitKind, unit) {
	var u unit
	for i, b := range a.AsSlice() {
		// The first eight bytes of an IPv6 address are the high half.
		if i == 8 {
			u.hi, u.lo = u.lo, 0
		}
		u.lo = u.lo<<8 | uint64(b)
	}
	if a.Is4() {
		return addresses4, u
	}
	return addresses6, u
}

// format returns a range in the form that parseSpan accepts.
func (kind unitKind) format(s span) string {
	if s.first == s.last {
		return kind.formatUnit(s.first)
	}
	return kind.formatUnit(s.first) + "-" + kind.formatUnit(s.last)
}

func (kind unitKind) formatUnit(u unit) string {
	var b [16]byte
	for i := range 8 {
		b[i], b[8+i] = byte(u.hi>>(56-8*i)), byte(u.lo>>(56-8*i))
	}
	switch kind {
	case addresses4:
		return netip.AddrFrom4([4]byte(b[12:])).String()
	case addresses6:
		return netip.AddrFrom16(b).String()
	}
	return strconv.FormatUint(u.lo, 10)
}

func (kind unitKind) formatAll(all []span) (texts []string) {
	for _, s := range all {
		texts = append(texts, kind.format(s))
	}
	return texts
}
