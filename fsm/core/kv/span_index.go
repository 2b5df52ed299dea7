package kv

// A spanIndex finds the watched spans of one table that contain a key. It files each span under the prefix that all
// its keys share, so a search takes one lookup for each length of prefix, however many spans there are.
type spanIndex struct {
	byPrefix map[string][]watchedSpan
	// positions holds each span's place in its list of byPrefix. Thousands of watchers can share one list.
	positions map[watchedSpan]int
	// countByLength holds the number of spans for each length of prefix.
	countByLength []int
}

type watchedSpan struct {
	span
	watcher *Watcher
}

func (s span) sharedPrefix() string {
	n := 0
	for n < len(s.from) && n < len(s.to) && s.from[n] == s.to[n] {
		n++
	}
	return s.from[:n]
}

func (x *spanIndex) add(s watchedSpan) {
	if x.byPrefix == nil {
		x.byPrefix = make(map[string][]watchedSpan)
		x.positions = make(map[watchedSpan]int)
	}
	prefix := s.sharedPrefix()
	x.positions[s] = len(x.byPrefix[prefix])
	x.byPrefix[prefix] = append(x.byPrefix[prefix], s)
	for len(x.countByLength) <= len(prefix) {
		x.countByLength = append(x.countByLength, 0)
	}
	x.countByLength[len(prefix)]++
}

func (x *spanIndex) remove(s watchedSpan) {
	prefix := s.sharedPrefix()
	spans := x.byPrefix[prefix]
	position, last := x.positions[s], len(spans)-1
	spans[position] = spans[last]
	x.positions[spans[position]] = position
	delete(x.positions, s)
	spans[last] = watchedSpan{}
	x.byPrefix[prefix] = spans[:last]
	if last == 0 {
		delete(x.byPrefix, prefix)
	}
	x.countByLength[len(prefix)]--
}

// wake wakes the watchers of a key, and returns how many spans it examined.
func (x *spanIndex) wake(key string) (comparisons int) {
	for length := range min(len(key)+1, len(x.countByLength)) {
		if x.countByLength[length] == 0 {
			continue
		}
		candidates := x.byPrefix[key[:length]]
		comparisons += len(candidates)
		for _, s := range candidates {
			if s.from <= key && key < s.to {
				s.watcher.wake()
			}
		}
	}
	return comparisons
}
