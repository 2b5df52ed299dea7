package jobspec

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// maxTasks is the cluster's limit for an array.
const maxTasks = 1_000_000

// indexRange is one part of a list of task numbers, such as 0-90:10. last is its greatest number.
type indexRange struct {
	text              string
	first, last, step uint64
}

func (r indexRange) count() uint64 { return (r.last-r.first)/r.step + 1 }

// parseRanges reads a list such as 30,7-9:2. It returns nil if that is malformed.
func parseRanges(list string) (ranges []indexRange) {
	isValid := true
	number := func(text string, isPresent bool, fallback uint64) uint64 {
		if !isPresent {
			return fallback
		}
		n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32)
		isValid = isValid && err == nil
		return n
	}
	for part := range strings.SplitSeq(list, ",") {
		span, stepText, hasStep := strings.Cut(part, ":")
		firstText, lastText, hasLast := strings.Cut(span, "-")
		first := number(firstText, true, 0)
		last := number(lastText, hasLast, first)
		step := number(stepText, hasStep, 1)
		if !isValid || step == 0 || last < first {
			return nil
		}
		ranges = append(ranges, indexRange{part, first, last - (last-first)%step, step})
	}
	return ranges
}

// SplitArray separates the task numbers of an array from its limit, such as "%20", which may be empty.
func SplitArray(array string) (list, limit string) {
	list, _, _ = strings.Cut(array, "%")
	return list, array[len(list):]
}

// NormalizeArray rewrites the task numbers of a job array as the cluster requires them: ascending, without repeats, and
// without the brackets that squeue prints. An array that the cluster accepts is returned unchanged. So is a malformed
// array, for which the cluster returns the error.
func NormalizeArray(array string) string {
	bare := array
	if inner, hasBracket := strings.CutPrefix(array, "["); hasBracket {
		inside, after, isClosed := strings.Cut(inner, "]")
		if !isClosed || after != "" && after[0] != '%' {
			return array
		}
		bare = inside + after
	}
	list, limit := SplitArray(bare)
	ranges := parseRanges(list)
	if ranges == nil {
		return array
	}
	slices.SortStableFunc(ranges, func(a, b indexRange) int { return cmp.Compare(a.first, b.first) })
	var parts []string
	var total uint64
	overlaps := false
	for i, r := range ranges {
		parts = append(parts, r.text)
		total += r.count()
		overlaps = overlaps || i > 0 && r.first <= ranges[i-1].last
	}
	if !overlaps || total > 2*maxTasks { // a huge array is not expanded, because that could exhaust the memory
		return strings.Join(parts, ",") + limit
	}
	var numbers []uint64
	for _, r := range ranges {
		for n := r.first; n <= r.last; n += r.step {
			numbers = append(numbers, n)
		}
	}
	return FormatIndexes(numbers) + limit
}

// FormatIndexes returns a short, ascending list of task numbers, such as 1-5,10-40:10,77.
func FormatIndexes(numbers []uint64) string {
	rest := slices.Compact(slices.Sorted(slices.Values(numbers)))
	var parts []string
	for len(rest) > 0 {
		// Find the longest evenly spaced run at the start. Only a run of three or more is written as a range.
		length := min(2, len(rest))
		step := rest[length-1] - rest[0]
		for length < len(rest) && rest[length]-rest[length-1] == step {
			length++
		}
		switch {
		case length < 3:
			length = 1
			parts = append(parts, fmt.Sprint(rest[0]))
		case step == 1:
			parts = append(parts, fmt.Sprintf("%d-%d", rest[0], rest[length-1]))
		default:
			parts = append(parts, fmt.Sprintf("%d-%d:%d", rest[0], rest[length-1], step))
		}
		rest = rest[length:]
	}
	return strings.Join(parts, ",")
}

// HasTask reports whether an array includes a task number.
func HasTask(array string, task uint64) bool {
	list, _ := SplitArray(array)
	return slices.ContainsFunc(parseRanges(list), func(r indexRange) bool {
		return r.first <= task && task <= r.last && (task-r.first)%r.step == 0
	})
}

// ArrayExtent summarizes the task numbers of an array. As in Slurm, Step is the first step in its list, or 1.
type ArrayExtent struct{ Count, Min, Max, Step uint64 }

// extentOf returns the extent of an ascending array, or zero for none.
func extentOf(array string) ArrayExtent {
	list, _ := SplitArray(array)
	ranges := parseRanges(list)
	if ranges == nil {
		return ArrayExtent{}
	}
	extent := ArrayExtent{Min: ranges[0].first, Max: ranges[len(ranges)-1].last, Step: firstStep(array)}
	for _, r := range ranges {
		extent.Count += r.count()
	}
	return extent
}

var stepForm = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`:\s*(\d+)`) })

// firstStep returns the first step that is written in an array, or 1.
func firstStep(array string) uint64 {
	found := stepForm().FindStringSubmatch(array)
	if found == nil {
		return 1
	}
	step, _ := strconv.ParseUint(found[1], 10, 32) // the cluster refuses a larger one
	return step
}
