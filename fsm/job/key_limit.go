package job

import (
	"cmp"
	"errors"
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity/keylimit"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// An access key can be limited to certain paths. This file decides which jobs such a key can submit and
// see.

// scopePath returns the path that a limited access key must cover to submit or see the job: the job's
// project, or else its queue. For a job with neither, it is the root of all queues.
func (o *order) scopePath() path.Path { return cmp.Or(o.project, o.queue, tree.Queues) }

// isWithinKeyLimits reports whether a key's limits cover a stored job. They must also cover the job's
// drives, data sets and paying account, because the job's log can reveal those. A key for a re-created
// project does not cover the jobs of the removed project with the same path.
func (o *order) isWithinKeyLimits(r kv.Reader, limits *keylimit.Limits, keyID string) bool {
	if !limits.HasPaths() {
		return true
	}
	paths := []path.Path{o.scopePath(), o.payer}
	if o.limitedKey != keyID { // the key's own jobs were checked at submission, and their data may have moved since
		paths = append(paths, o.uses...)
	}
	for _, p := range paths {
		if p != "" && !limits.Covers(r, p) {
			return false
		}
	}
	return o.project == "" || o.hasProject(r)
}

// checkKeyLimits refuses a new job that is outside a key's limits. It also refuses to reuse the name of an
// existing job that the key cannot see.
func (o *order) checkKeyLimits(r kv.Reader, limits *keylimit.Limits) error {
	if !limits.HasPaths() {
		return nil
	}
	if !limits.Covers(r, o.scopePath()) {
		refusal, _ := errors.AsType[*fault.Fault](limits.Refusal(r, o.scopePath()))
		return refusal.WithMessage("the access key must cover the job's project, or its queue if no project is given: %s", refusal)
	}
	if earlier, exists := findByName(r, o); exists && !earlier.isWithinKeyLimits(r, limits, o.limitedKey) {
		return fault.Conflict.New("another of your jobs already has the name %q: choose another name", o.name)
	}
	return nil
}

// hasReplacedDrive reports whether one of the job's drives was removed after the job was submitted,
// whether or not a new drive now has the same path.
func (o *order) hasReplacedDrive(r kv.Reader) bool {
	return slices.ContainsFunc(o.uses, func(p path.Path) bool {
		return tree.Drives.Covers(p) && tree.RefAsOf(r, p, o.id.Index).NodeID == 0
	})
}
