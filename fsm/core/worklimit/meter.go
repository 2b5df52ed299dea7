package worklimit

// A Meter counts work, and interrupts it at a limit. One goroutine uses it. A nil Meter counts
// nothing.
type Meter struct {
	used, limit int64
	// start is what was used when the innermost Within began.
	start int64
	// interrupted is set while the stack unwinds to Within.
	interrupted bool
	charged     keySet
	// cancelled is polled when used exceeds nextPoll, which is Unlimited outside UnlessCancelled.
	cancelled func() bool
	nextPoll  int64
}

// interruption is the value of the panic that leads back to Within.
type interruption struct{}

// NewMeter returns a meter without a limit.
func NewMeter() *Meter { return &Meter{limit: Unlimited, nextPoll: Unlimited} }

// Used returns all work that was counted.
func (m *Meter) Used() int64 {
	if m == nil {
		return 0
	}
	return m.used
}

// Charge counts work. It does not return if that exceeds the limit of a running Within.
func (m *Meter) Charge(units int) {
	if m == nil {
		return
	}
	m.used += int64(units)
	if m.used > m.limit {
		m.interrupted = true
		panic(interruption{})
	}
	if m.used > m.nextPoll {
		m.poll()
	}
}

// Within runs do, and reports whether it finished within the limit. If not, do was interrupted, and
// exactly the limit is counted. Calls may nest: the limit that is reached first applies.
func (m *Meter) Within(limit int64, do func()) (finished bool) {
	if m == nil {
		do()
		return true
	}
	outerLimit, outerStart := m.limit, m.start
	ownLimit := m.used + limit
	// The outermost call resets the keys that ChargeOnce has seen.
	if outerLimit == Unlimited {
		m.charged.clear()
	}
	m.limit, m.start = min(outerLimit, ownLimit), m.used
	defer func() {
		m.limit, m.start = outerLimit, outerStart
		// Recover only if this call's own limit was the tighter one. Otherwise the panic continues to the outer
		// call.
		if !m.interrupted || ownLimit >= outerLimit {
			return
		}
		m.interrupted, m.used = false, ownLimit
		if reason := recover(); reason != (interruption{}) {
			panic(reason)
		}
	}()
	do()
	return true
}

// StepDone reports whether work that can be continued later should stop now. It is false at the
// start of Within, so each step makes progress.
func (m *Meter) StepDone() bool { return m != nil && m.used-m.start >= Step }

// BillingStepDone is StepDone for a BillingStep.
func (m *Meter) BillingStepDone() bool { return m != nil && m.used-m.start >= BillingStep }

// HalfUsed reports whether half of the current limit is used. List queries end their page at that point.
func (m *Meter) HalfUsed() bool { return m != nil && m.used-m.start >= m.limit-m.used }

// Uncounted runs do without counting its work.
func (m *Meter) Uncounted(do func()) {
	if m == nil {
		do()
		return
	}
	used, limit, nextPoll := m.used, m.limit, m.nextPoll
	m.nextPoll = Unlimited
	m.limit = Unlimited - 1 // not Unlimited, which would make a nested Within the outermost
	do()
	m.used, m.limit, m.nextPoll = used, limit, nextPoll
}

// A Key names a cached value: the stamp of the table that it derives from, and an id.
type Key struct{ Stamp, ID uint64 }

// ChargeOnce charges for a cached value as if the cache had been empty when the outermost Within
// began, and reports whether this was the first use. The reads that fill a real cache must be
// Uncounted, because they differ between nodes.
func (m *Meter) ChargeOnce(key Key, units int) (first bool) {
	if m == nil || !m.charged.add(key) {
		return false
	}
	m.Charge(units)
	return true
}

// keySet needs no allocation for the few keys that most commands have.
type keySet struct {
	few   [8]Key
	count int
	more  map[Key]bool
}

func (s *keySet) clear() { s.count, s.more = 0, nil }

// add reports whether the key is new.
func (s *keySet) add(key Key) bool {
	for _, known := range s.few[:s.count] {
		if known == key {
			return false
		}
	}
	switch {
	case s.count < len(s.few):
		s.few[s.count] = key
		s.count++
	case s.more[key]:
		return false
	case s.more == nil:
		s.more = map[Key]bool{key: true}
	default:
		s.more[key] = true
	}
	return true
}
