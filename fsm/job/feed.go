package job

import (
	"bytes"
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/readahead"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file reports the changes of jobs to the feed.

// The actions of items. The numbers are stored.
const (
	jobChanged uint8 = iota
	jobPurged
	// jobReached is added to the state that a job has reached. The item's number is then its outcome.
	jobReached
)

// A jobChange has the rows of a job that a log entry has written, as they were before and after it.
type jobChange struct {
	before, after           *record
	arrayBefore, arrayAfter *array
}

// FeedItems returns the jobs that the current log entry has changed, ordered by id. The feed has no items from before
// the time oldest.
func FeedItems(tx *command.Tx, oldest int64) (items []command.FeedItem) {
	var changedArrays map[command.ID]jobChange
	for before, after := range arrays.ChangedSince(tx.Tx, 0) {
		if after == nil {
			continue
		}
		if changedArrays == nil {
			changedArrays = make(map[command.ID]jobChange)
		}
		j := jobs.Ref(tx, after.id)
		changedArrays[after.id] = jobChange{before: j, after: j, arrayBefore: before, arrayAfter: after}
	}
	former := formerRows{tx: tx}
	for before, after := range jobs.ChangedSince(tx.Tx, 0) {
		if after == nil {
			// A reader that has not reached the job's end can no longer get it, and would take the job for unfinished.
			if before.ended >= oldest {
				items = append(items, command.FeedItem{ID: before.id, Action: jobPurged, Access: former.accessTo(before)})
			}
			continue
		}
		change := changedArrays[after.id]
		delete(changedArrays, after.id)
		change.before, change.after = before, after
		if change.arrayAfter == nil && differsOnlyInTimer(before, after) {
			continue
		}
		item := change.item(tx)
		if mayLoseReaders(before, after) {
			item.Access = former.accessTo(before)
		}
		items = append(items, item)
	}
	// A task changes its array's counts, and so its state, without writing the array's record.
	for _, after := range arrays.ChangedSince(tx.Tx, 0) {
		if after == nil {
			continue
		}
		if change, isLeft := changedArrays[after.id]; isLeft {
			items = append(items, change.item(tx))
		}
	}
	for before, after := range orders.ChangedSince(tx.Tx, 0) {
		if before != nil && after != nil {
			items = append(items, command.FeedItem{ID: after.id, Action: jobChanged})
		}
	}
	// The sort is stable, so the item that is kept of a job is the one that knows its state.
	slices.SortStableFunc(items, func(a, b command.FeedItem) int {
		return cmp.Or(cmp.Compare(a.ID.Index, b.ID.Index), cmp.Compare(a.ID.Counter, b.ID.Counter))
	})
	return slices.CompactFunc(items, func(a, b command.FeedItem) bool { return a.ID == b.ID })
}

// differsOnlyInTimer reports whether a write has left all that is shown of a job as it was, as a retry for funds does.
func differsOnlyInTimer(before, after *record) bool {
	if before == nil || before.state != after.state || before.reason != after.reason {
		return false
	}
	rescheduled := *before
	rescheduled.due = after.due
	return bytes.Equal(kv.Append(nil, rescheduled.fields), kv.Append(nil, after.fields))
}

func (c *jobChange) item(r kv.Reader) command.FeedItem {
	if c.after.isArray() && c.arrayAfter == nil {
		c.arrayAfter = arrays.Ref(r, c.after.id)
		c.arrayBefore = c.arrayAfter
	}
	reached := c.after.stateWith(c.arrayAfter)
	if c.before != nil && c.before.stateWith(c.arrayBefore) == reached && c.before.outcome == c.after.outcome {
		return command.FeedItem{ID: c.after.id, Action: jobChanged}
	}
	return command.FeedItem{ID: c.after.id, Action: jobReached + uint8(reached), Number: int64(c.after.outcome)}
}

// formerAccess decides who may know of a job that was deleted or has moved. It has what accessTo needs, apart from names of people.
type formerAccess struct {
	submitter                  uint64 // a NodeID
	queue, project, orderPayer path.Path
	projectNodeID              uint64
	limitedKey                 string
	usesData                   bool
	reservation                command.ID
	payer, payee               path.Path
}

func (a *formerAccess) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&a.submitter, &a.projectNodeID).Path(&a.queue, &a.project, &a.orderPayer, &a.payer, &a.payee)
	return f.Text(&a.limitedKey).Bool(&a.usesData).With(a.reservation.Fields)
}

// mayLoseReaders reports whether a job has left a queue or a reservation, through which others could see it.
func mayLoseReaders(before, after *record) bool {
	if before == nil {
		return false
	}
	return before.queue != after.queue || before.reservation != command.ID{} && before.reservation != after.reservation
}

// formerRows finds orders and reservations as they were before the current log entry.
type formerRows struct {
	tx *command.Tx
	// The maps have the rows that the entry has written. They are filled at the first use.
	orders       map[command.ID]*order
	reservations map[command.ID]*reservation
}

func (f *formerRows) load() {
	f.orders, f.reservations = make(map[command.ID]*order), make(map[command.ID]*reservation)
	for before := range orders.ChangedSince(f.tx.Tx, 0) {
		if before != nil {
			f.orders[before.id] = before
		}
	}
	for before := range reservations.ChangedSince(f.tx.Tx, 0) {
		if before != nil {
			f.reservations[before.id] = before
		}
	}
}

// accessTo returns the encoded formerAccess of a job as it was before the entry.
func (f *formerRows) accessTo(j *record) []byte {
	if f.orders == nil {
		f.load()
	}
	o := cmp.Or(f.orders[j.id], orders.Ref(f.tx, j.id))
	access := formerAccess{
		submitter: o.submitter.subject.NodeID, queue: o.queue, project: o.project, projectNodeID: o.projectNodeID,
		orderPayer: o.payer, limitedKey: o.limitedKey, usesData: len(o.uses) > 0,
	}
	if rsv := cmp.Or(f.reservations[j.reservation], reservations.Ref(f.tx, j.reservation)); rsv != nil {
		access.reservation, access.payer, access.payee = rsv.id, rsv.payer, rsv.payee
	}
	return kv.Append(nil, access.fields)
}

// FeedReader reads the items of FeedItems.
func FeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	names, cache := acl.NamesFor(v, &v.Caller, v.Time), newPageCache()
	cachedJobs, cachedOrders := readahead.New(v, jobs, (*record).key), readahead.New(v, orders, (*order).key)
	// describe returns nil if the job is gone, hidden or not in the subtree.
	describe := func(item *command.FeedItem) *pb.FeedChange {
		j := cachedJobs.Ref(item.ID)
		if j == nil {
			return nil
		}
		o := cachedOrders.Ref(item.ID)
		access := accessTo(v, &v.Caller, v.Time, j, o, cache)
		if access == (jobAccess{}) {
			return nil
		}
		shown := describeInList(v, names, j, o, access, cache)
		if !coversAny(under, shown.Queue, shown.Project, shown.Payer) {
			return nil
		}
		action := "changed"
		if item.Action >= jobReached && access.status {
			action = cmp.Or(outcomeNames[item.Number], stateNames[item.Action-jobReached])
		}
		return &pb.FeedChange{Key: shown.Id, Action: action, Job: shown}
	}
	return func(item *command.FeedItem) *pb.FeedChange {
		action := "purged"
		if item.Action != jobPurged {
			if change := describe(item); change != nil {
				return change
			}
			action = "left"
		}
		if len(item.Access) == 0 || !couldSee(v, names, cache, item, under) {
			return nil
		}
		return &pb.FeedChange{Key: item.ID.String(), Action: action}
	}
}

// coversAny reports whether a subtree has one of the paths, which are redacted or empty.
func coversAny(under path.Path, shown ...string) bool {
	return under == path.Root || slices.ContainsFunc(shown, func(p string) bool { return under.Covers(path.Path(p)) })
}

// couldSee reports whether the caller could see a job, if it were still as before the item. It follows accessTo.
func couldSee(v *command.ReadView, names *acl.Names, cache *pageCache, item *command.FeedItem, under path.Path) bool {
	a, err := kv.Decode(item.Access, (*formerAccess).fields)
	if err != nil {
		panic("job: a damaged item of the feed: " + err.Error())
	}
	o := order{id: item.ID, queue: a.queue, payer: a.orderPayer, projectNodeID: a.projectNodeID}
	o.project = a.project
	limits := identity.LimitsOf(v, &v.Caller)
	// The paths of the job's data are not kept, so no other limited key is known to cover them.
	if !o.isWithinKeyLimits(v, limits, v.Caller.Key) || limits.HasPaths() && a.usesData && a.limitedKey != v.Caller.Key {
		return false
	}
	may := func(operation command.Operation, p path.Path) bool {
		return cache.mayAny(v, &v.Caller, v.Time, command.Need{Operation: operation, Path: p})
	}
	isSubmitter := a.submitter != 0 && a.submitter == tree.RefTo(v, v.Caller.Principal).NodeID
	full := isSubmitter || may(command.Admin, a.queue) || o.hasProject(v) && may(command.Admin, a.project)
	viaPayer := a.payer != "" && !reopenedSince(v, a.payer, a.reservation) && (may(command.Read, a.payer) || may(command.Spend, a.payer))
	viaPayee := a.payee != "" && !reopenedSince(v, a.payee, a.reservation) && may(command.Read, a.payee)
	seesStatus := full || may(command.Read, a.queue)
	seesCosts := full || viaPayer || viaPayee
	return seesStatus && coversAny(under, names.Of(a.queue), names.Of(a.project)) ||
		seesCosts && coversAny(under, names.Of(a.queue), names.Of(a.payer))
}
