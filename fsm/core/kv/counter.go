package kv

// A Counter is a sequence whose numbers are visible outside the cluster, such as request numbers. A restore
// raises every declared counter, so that no number is used twice. Ids that are derived from the log index need
// no counter.
type Counter struct {
	// Name identifies the counter in messages.
	Name string
	// PerSecond is an upper bound on the counter's average growth. A rebuilt cluster skips that many
	// numbers for each second of the cluster's life.
	PerSecond uint64
	// Last returns the highest number that was used or skipped.
	Last func(r Reader) uint64
	// Raise sets the last number to a higher value.
	Raise func(tx *Tx, last uint64)
}

// NewCounter declares a counter of the schema.
func NewCounter(schema *Schema, c Counter) Counter {
	schema.counters = append(schema.counters, c)
	return c
}

// Next allocates and returns the next number.
func (c Counter) Next(tx *Tx) uint64 {
	next := c.Last(tx) + 1
	c.Raise(tx, next)
	return next
}

// Counters returns the counters of the schema.
func (s *Schema) Counters() []Counter { return s.counters }
