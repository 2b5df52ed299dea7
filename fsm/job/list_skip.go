package job

import (
	"iter"
	"math"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A list that filters by state or outcome scans the same index as any other list, such as that of a project's jobs.
// After every few jobs, it asks the indexes of states or outcomes for the next job that could match, and skips to it.
// Those indexes never supply a row, so they may name too many jobs, but must not miss one.

// minJobsBetweenSkips is how many jobs a list reads before it tries to skip. It reads one more for each seek that a
// skip takes, so that skipping cannot cost much more than reading every job.
const minJobsBetweenSkips = 8

// A skipFunc moves a list's cursor past jobs that cannot match. A list continues with the jobs that are older than its
// cursor, so the zero ID ends it. Successive calls must have older and older cursors.
type skipFunc func(cursor command.ID) command.ID

// skipsJobs reports whether the list has a filter that the index of scanJobIDs does not apply itself.
func skipsJobs(req *pb.JobsRequest) bool {
	return req.Outcome != "" || req.State != "" && !includesTasks(req)
}

// scanWithSkips is like scanJobIDs from the request's cursor, but leaves out most jobs with another state or outcome.
func scanWithSkips(v *command.ReadView, req *pb.JobsRequest) iter.Seq[command.ID] {
	if !skipsJobs(req) {
		return scanJobIDs(v, req, cursorOf(req))
	}
	return func(yield func(command.ID) bool) {
		search := &statusSearch{v: v, req: req}
		var skip skipFunc
		untilSkip := minJobsBetweenSkips
		after := cursorOf(req)
		for hasSkipped := true; hasSkipped; {
			hasSkipped = false
			for id := range scanJobIDs(v, req, after) {
				if !yield(id) {
					return
				}
				untilSkip--
				if untilSkip == 0 && skip == nil {
					// This reads every queue, which a short list should neither pay for nor, if it is followed, wake for.
					skip = search.byStatus()
					untilSkip = search.ranges
				}
				if untilSkip > 0 {
					continue
				}
				search.seeks = 0
				cursor := skip(id)
				untilSkip = minJobsBetweenSkips + search.seeks
				if cursor != id {
					after, hasSkipped = cursor, true
					break
				}
			}
		}
	}
}

// cursorAfterLongScan returns the cursor of a page that has skipped jobs, and then reached maxScannedPerPage. The last
// job that it has read may be hidden, and a skip to that job would reveal its status. So the cursor is the page's last
// row or, if that is further, the job at which a page without skips ends.
func cursorAfterLongScan(v *command.ReadView, req *pb.JobsRequest, rows []*pb.JobDescription) (cursor command.ID) {
	scanned := 0
	for cursor = range scanJobIDs(v, req, cursorOf(req)) {
		scanned++
		if scanned == maxScannedPerPage {
			break
		}
	}
	if len(rows) == 0 {
		return cursor
	}
	lastRow, _ := parseID(rows[len(rows)-1].Id)
	return older(cursor, lastRow)
}

func older(a, b command.ID) command.ID {
	if a.Before(b) {
		return a
	}
	return b
}

// statusSearch builds the skipFunc of one request.
type statusSearch struct {
	v   *command.ReadView
	req *pb.JobsRequest
	// ranges counts the ranges of indexes that the skipFunc can seek in, and seeks counts the times that it did.
	ranges, seeks int
	// queues is nil until the search needs them.
	queues []queue
}

func (s *statusSearch) byStatus() skipFunc {
	if s.req.Outcome != "" {
		return s.byOutcome(outcome(slices.Index(outcomeNames[:], s.req.Outcome)))
	}
	var alternatives []skipFunc
	names := strings.Split(s.req.State, ",")
	for _, name := range names {
		alternatives = append(alternatives, s.byState(state(slices.Index(stateNames[:], name))))
	}
	// An array is stored as waiting while its tasks make it ready or running: see shownState.
	if slices.Contains(names, stateNames[ready]) || slices.Contains(names, stateNames[running]) {
		alternatives = append(alternatives, s.byUnfinishedArray())
	}
	return anyOf(alternatives)
}

// byState skips to the next job that is stored with the state.
func (s *statusSearch) byState(wanted state) skipFunc {
	var alternatives []skipFunc
	for _, number := range s.queuesWith(wanted) {
		alternatives = append(alternatives, s.inRange(func(after command.ID) iter.Seq[command.ID] {
			return idsOf(jobsByState.Scan(s.v, stateKey{number, wanted}, after, true), (*record).key)
		}))
	}
	return anyOf(alternatives)
}

// byUnfinishedArray skips the jobs that are not waiting, or else those that are not arrays, whichever leads further.
func (s *statusSearch) byUnfinishedArray() skipFunc {
	toWaiting := s.byState(waiting)
	toArray := s.inRange(func(after command.ID) iter.Seq[command.ID] {
		return idsOf(arrays.Before(s.v, after), func(a *array) command.ID { return a.id })
	})
	return func(cursor command.ID) command.ID { return older(toWaiting(cursor), toArray(cursor)) }
}

// byOutcome skips to the next job with the outcome, or to the jobs that are too old to be in the index.
func (s *statusSearch) byOutcome(wanted outcome) skipFunc {
	start, ok := outcomeIndexStart.Get(s.v, indexStartKey)
	if !ok {
		return func(cursor command.ID) command.ID { return cursor }
	}
	toUnindexed := func(cursor command.ID) command.ID { return older(cursor, start.job) }
	alternatives := []skipFunc{toUnindexed}
	for _, key := range s.outcomeKeys(wanted) {
		alternatives = append(alternatives, s.inRange(func(after command.ID) iter.Seq[command.ID] {
			return idsOf(outcomesByList.Scan(s.v, key, after, true), func(o *jobOutcome) command.ID { return o.id })
		}))
	}
	return anyOf(alternatives)
}

// outcomeKeys returns the keys under which outcomesByList has the list's jobs.
func (s *statusSearch) outcomeKeys(wanted outcome) (keys []outcomeKey) {
	switch {
	case s.req.Array != "":
		id, _ := parseID(s.req.Array)
		return []outcomeKey{{arrayList, id, wanted}}
	case s.req.Project != "":
		node := tree.Find(s.v, validatedPath(s.req.Project))
		if node == nil {
			return nil
		}
		return []outcomeKey{numberedOutcomeKey(projectList, node.NodeID, wanted)}
	case s.req.Queue != "" || s.req.Payer != "":
		for _, number := range s.queuesWith(ended) {
			keys = append(keys, numberedOutcomeKey(queueList, number, wanted))
		}
		return keys
	}
	me := personOf(s.v, &s.v.Caller)
	return []outcomeKey{numberedOutcomeKey(submitterList, me.subject.NodeID, wanted)}
}

// queuesWith returns the numbers of the queues in which the list can have jobs with the state.
func (s *statusSearch) queuesWith(wanted state) (numbers []uint64) {
	if s.req.Queue != "" {
		q, _ := queuesByPath.Find(s.v, validatedPath(s.req.Queue))
		return []uint64{q.number}
	}
	if s.queues == nil {
		s.queues = slices.Collect(queues.All(s.v))
	}
	for _, q := range s.queues {
		if q.jobs[wanted] > 0 {
			numbers = append(numbers, q.number)
		}
	}
	return numbers
}

// inRange skips to the next job of one range of an index, which scan yields newest first. It seeks again only when
// the list has reached the job that it found last.
func (s *statusSearch) inRange(scan func(after command.ID) iter.Seq[command.ID]) skipFunc {
	s.ranges++
	skipTo := command.ID{Index: math.MaxUint64}
	return func(cursor command.ID) command.ID {
		if !cursor.Before(skipTo) {
			return skipTo
		}
		s.seeks++
		skipTo = command.ID{}
		for id := range scan(cursor) {
			skipTo = command.ID{Index: id.Index, Counter: id.Counter + 1}
			break
		}
		return skipTo
	}
}

// anyOf skips only the jobs that all of the alternatives skip.
func anyOf(alternatives []skipFunc) skipFunc {
	return func(cursor command.ID) (newest command.ID) {
		for _, skip := range alternatives {
			skipTo := skip(cursor)
			if newest.Before(skipTo) {
				newest = skipTo
			}
		}
		return newest
	}
}

// cursorOf returns the request's cursor, or nil for the first page.
func cursorOf(req *pb.JobsRequest) kv.Key {
	if req.Cursor == "" {
		return nil
	}
	id, _ := parseID(req.Cursor)
	return id
}
