package kv

// maxMemos is how many results a session caches before it clears them all.
const maxMemos = 32

// memo is a result of Memoize, with the work that computing it was charged.
type memo struct {
	value any
	work  int64
}

// Memoize returns compute(). Within a query's session, it may return an earlier result for the same key
// instead, and charges the same work for it. A transaction always calls compute.
//
// The result must depend only on the key and on what compute reads from r, and must not be modified. Like
// the key of a context value, the key must be comparable and have a type of its own.
func Memoize[V any](r Reader, key any, compute func() V) V {
	v, isView := r.(*View)
	if !isView || v.session == nil {
		return compute()
	}
	return v.memoize(key, func() any { return compute() }).(V)
}

func (v *View) memoize(key any, compute func() any) any {
	s := v.session
	if known, ok := s.memos[key]; ok {
		v.work.Charge(int(known.work))
		return known.value
	}
	before := v.work.Used()
	value := compute()
	if s.memos == nil {
		s.memos = make(map[any]memo)
	}
	if len(s.memos) == maxMemos {
		clear(s.memos)
	}
	s.memos[key] = memo{value, v.work.Used() - before}
	return value
}
