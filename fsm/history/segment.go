package history

import (
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// A segment is a part of the queried period of history in which a value stayed the same.
type segment[T any] struct {
	// until is excluded, and zero at the end of the period.
	from, until kv.Moment
	value       T
}

func (s *segment[T]) isLast() bool { return s.until == kv.Moment{} }

func (s *segment[T]) span(disabled bool) *pb.HistorySpan {
	return &pb.HistorySpan{FromUnixNanos: s.from.Time, UntilUnixNanos: s.until.Time, Disabled: disabled}
}

// walk evaluates read over the whole period, and returns the results as segments. It calls read again only when a
// record that read has accessed changes, so unrelated history costs nothing.
func walk[T any](q *question, read func(v *kv.PastView, now int64) T) (all []segment[T]) {
	for at := q.first; ; {
		v := q.past.At(at)
		value := read(v, at.Time)
		next, more := v.NextChange()
		if !more {
			return append(all, segment[T]{from: at, value: value})
		}
		all = append(all, segment[T]{at, next, value})
		at = next
	}
}

// overlap combines two results of walk. It starts a new segment wherever either input does, and computes the
// segment's value with combine.
func overlap[A, B, T any](q *question, a []segment[A], b []segment[B], combine func(A, B) T) (all []segment[T]) {
	kv.MeterOf(q.present).Charge(2 * (len(a) + len(b)))
	for from := q.first; ; {
		s := segment[T]{from, a[0].until, combine(a[0].value, b[0].value)}
		if a[0].isLast() || !b[0].isLast() && b[0].until.Before(s.until) {
			s.until = b[0].until
		}
		if all = append(all, s); s.isLast() {
			return all
		}
		if a[0].until == s.until {
			a = a[1:]
		}
		if b[0].until == s.until {
			b = b[1:]
		}
		from = s.until
	}
}

// runs joins neighbours with equal values, and leaves out those with the zero value.
func runs[T comparable](segments []segment[T]) (joined []segment[T]) {
	var zero T
	for i, s := range segments {
		switch {
		case s.value == zero:
		case i > 0 && segments[i-1].value == s.value:
			joined[len(joined)-1].until = s.until
		default:
			joined = append(joined, s)
		}
	}
	return joined
}

// mapValues returns a copy of the segments with convert applied to each value.
func mapValues[A, T any](segments []segment[A], convert func(A) T) []segment[T] {
	converted := make([]segment[T], len(segments))
	for i, s := range segments {
		converted[i] = segment[T]{s.from, s.until, convert(s.value)}
	}
	return converted
}
