package job

import (
	"iter"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// A job refers to its submitter, project, account and resource by path. A path can later be removed and
// reused, and a submitter can be renamed. The helpers in this file make sure that a job still refers to
// the original object. They compare NodeID, the unique id of a node in the tree.

func (p *person) ref() tree.Ref { return tree.Ref{Path: p.principal, NodeID: p.subject.NodeID} }

// currentPath returns the path of the principal after any renames.
func (p *person) currentPath(r kv.Reader) path.Path { return p.ref().Current(r) }

// hasProject reports whether the job has a project that still exists. A new project at the same path does
// not count, except before format 3, which compared only paths.
func (o *order) hasProject(r kv.Reader) bool {
	switch {
	case o.project == "":
		return false
	case o.projectNodeID != 0:
		return tree.Ref{Path: o.project, NodeID: o.projectNodeID}.Find(r) != nil
	// A job that is still being submitted has no id, and refers to the project that has the path now.
	case o.id == command.ID{}, system.CurrentFormat(r) < 3:
		return tree.Find(r, o.project) != nil
	}
	// An old order stores no projectNodeID. Its project is the node at the path, if that node is not newer than the
	// job.
	return tree.RefAsOf(r, o.project, o.id.Index).NodeID != 0
}

// reopenedSince reports whether the account at p is newer than the job or reservation with the given id.
// If so, it has replaced the original account. It always returns false before format 3.
func reopenedSince(r kv.Reader, p path.Path, id command.ID) bool {
	opened, _, _, _ := ledger.AccountAt(r, p)
	return id.Before(opened) && system.CurrentFormat(r) >= 3
}

// checkRetryable refuses to run a job again after something that it refers to was removed.
func (j *record) checkRetryable(tx *command.Tx, o *order) error {
	var removed string
	switch {
	case tx.Format < 3:
		return nil
	case o.submitter.isGone(tx):
		removed = "submitter"
	case o.project != "" && !o.hasProject(tx):
		removed = "project"
	case o.payer != "" && reopenedSince(tx, o.payer, o.id):
		removed = "account"
	case !j.price.isFree() && (tree.Ref{Path: j.price.resource, NodeID: j.price.plan.Resource}).Find(tx) == nil:
		removed = "resource"
	default:
		return nil
	}
	return fault.Conflict.New("job %s cannot be retried, because its %s was removed: submit a new job", j.id.String(), removed).With("job", j.id.String())
}

// ownOrders yields a submitter's job ids from an index, newest first. The index keys contain the
// submitter's path at submission, so it merges the entries for every path that the submitter has had.
func ownOrders(r kv.Reader, index *kv.Index[bytesKey, order], who person, indexKey func(*person) bytesKey, after kv.Key) iter.Seq[command.ID] {
	paths := who.ref().Paths(r)
	return func(yield func(command.ID) bool) {
		for {
			var newest command.ID
			for _, who.principal = range paths {
				for o := range index.Scan(r, indexKey(&who), after, true) {
					if newest.Before(o.id) {
						newest = o.id
					}
					break
				}
			}
			if newest == (command.ID{}) || !yield(newest) {
				return
			}
			after = newest
		}
	}
}

func ordersNamed(r kv.Reader, who person, name string, after kv.Key) iter.Seq[command.ID] {
	return ownOrders(r, ordersByName, who, func(submitter *person) bytesKey { return nameKey(submitter, name) }, after)
}

func ordersTagged(r kv.Reader, who person, t tag, after kv.Key) iter.Seq[command.ID] {
	return ownOrders(r, ordersByTag, who, func(submitter *person) bytesKey { return tagKey(submitter, t) }, after)
}

// isListedUnder reports whether a job that was found by the path of its project or payer belongs to
// the project or account that has this path now.
func (j *record) isListedUnder(r kv.Reader, o *order, project, payer string) bool {
	return (project == "" || o.hasProject(r)) && (payer == "" || !reopenedSince(r, j.payer, j.reservation))
}
