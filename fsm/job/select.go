package job

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// maxScannedPerSelection replaces maxScannedPerPage if the selector has an equality, and counts only the jobs whose tags
// the caller may read. It is high because a page that ends there shows that the index had too many candidates.
const maxScannedPerSelection = 100_000

// matchTags matches the tags that Show returns for a job. A task has those of its array. readable is false if the
// selector needs the tags, and Show would hide them.
func matchTags(v *command.ReadView, id command.ID, s selector.Selector) (matches, readable bool) {
	if s.IsEmpty() {
		return true, true
	}
	_, o, access, err := visibleJob(v, &v.Caller, v.Time, id)
	if err != nil || !access.full && !access.worker {
		return false, false
	}
	if o.isTask() {
		o = mustOrder(v, o.array)
	}
	var labels []selector.Label
	for _, t := range o.tags {
		labels = append(labels, selector.Label{Key: t.key, Value: t.value})
	}
	return s.Matches(labels), true
}

// candidateJobIDs is like scanWithSkips, but uses the index of tags to leave out jobs that cannot match, if it can.
func candidateJobIDs(v *command.ReadView, req *pb.JobsRequest, s selector.Selector) iter.Seq[command.ID] {
	if req.Array != "" || req.Tag != "" || req.Name != "" {
		return scanWithSkips(v, req)
	}
	search := &tagSearch{v: v, req: req}
	if req.Cursor != "" {
		search.after, _ = parseID(req.Cursor)
	}
	ids, ok := selector.Candidates(s, search.lookup)
	if !ok {
		return scanWithSkips(v, req)
	}
	ids = slices.DeleteFunc(ids, func(id command.ID) bool { return !search.isInList(id) })
	slices.SortFunc(ids, newestFirst)
	return slices.Values(slices.Compact(ids))
}

func newestFirst(a, b command.ID) int {
	return cmp.Or(cmp.Compare(b.Index, a.Index), cmp.Compare(b.Counter, a.Counter))
}

// tagSearch looks up the tags of one request.
type tagSearch struct {
	v   *command.ReadView
	req *pb.JobsRequest
	// after is the request's cursor, or zero.
	after command.ID
	// submitters is filled by the first lookup.
	submitters []person
}

// includesTasks reports whether the list is that of a queue in one state, which shows tasks beside their arrays.
func includesTasks(req *pb.JobsRequest) bool {
	return req.Queue != "" && slices.Contains(stateNames[:], req.State)
}

// lookup yields the jobs with a tag. The index is ordered by submitter, so that takes one seek for each.
func (s *tagSearch) lookup(label selector.Label) iter.Seq[command.ID] {
	if s.submitters == nil {
		s.submitters = s.findSubmitters()
	}
	return func(yield func(command.ID) bool) {
		for _, who := range s.submitters {
			for o := range ordersByTag.Scan(s.v, tagKey(&who, tag{label.Key, label.Value}), nil, false) {
				if !yield(o.id) {
					return
				}
				if o.indexes == "" || !includesTasks(s.req) {
					continue
				}
				for task := range tasksByArray.Scan(s.v, o.id, nil, false) {
					if !yield(task.id) {
						return
					}
				}
			}
		}
	}
}

// findSubmitters returns the submitters whose jobs the list can have, once for each path that they have had.
func (s *tagSearch) findSubmitters() (all []person) {
	if s.req.Queue == "" && s.req.Project == "" && s.req.Payer == "" {
		me := personOf(s.v, &s.v.Caller)
		for _, me.principal = range me.ref().Paths(s.v) {
			all = append(all, me)
		}
		return all
	}
	seen := make(map[tree.Ref]bool)
	for start := range ordersByTag.TermStarts(s.v, submitterLength) {
		who, _ := decodeSubmitter(start)
		if !seen[who.ref()] {
			seen[who.ref()] = true
			all = append(all, who)
		}
	}
	return all
}

// decodeSubmitter decodes the start of an encoded tagKey: the key's length, and the submitter's id and path.
func decodeSubmitter(encoded []byte) (who person, length int) {
	next := func() uint64 {
		number, size := binary.Uvarint(encoded[length:])
		length += size
		return number
	}
	next()
	who.subject.NodeID = next()
	pathLength := int(next())
	who.principal = path.Path(encoded[length : length+pathLength])
	return who, length + pathLength
}

func submitterLength(encoded []byte) int {
	_, length := decodeSubmitter(encoded)
	return length
}

// isInList reports whether scanJobIDs would yield a job that lookup has found.
func (s *tagSearch) isInList(id command.ID) bool {
	if s.req.Cursor != "" && !id.Before(s.after) {
		return false
	}
	j, _ := jobs.Get(s.v, id)
	switch {
	case includesTasks(s.req):
		q, _ := queuesByPath.Find(s.v, validatedPath(s.req.Queue))
		return j.queue == q.number && stateNames[j.state] == s.req.State
	case s.req.Queue != "":
		return mustOrder(s.v, id).queue == validatedPath(s.req.Queue)
	case s.req.Project != "":
		return mustOrder(s.v, id).project == validatedPath(s.req.Project)
	case s.req.Payer != "":
		return j.payer == validatedPath(s.req.Payer)
	}
	return true
}
