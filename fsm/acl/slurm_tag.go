package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// slurmTagFormat is the first format in which a project's manager cannot lift a restriction on its use of Slurm.
const slurmTagFormat = 7

// mayLiftSlurmTag guards the annotations that restrict a project's use of Slurm. Replacing or removing one requires
// Admin on /project. Admin on the project itself is not enough, because the project's managers and the managers of
// its parent projects have that permission. A number (unique) of 0 adds a new annotation, which needs no check.
func (c *changer) mayLiftSlurmTag(p path.Path, tag string, unique uint64) error {
	if c.tx.Format < slurmTagFormat || unique == 0 || !RestrictsSlurm(tag) || !tree.IsProject(p) {
		return nil
	}
	if c.caller().wouldAllow(command.Admin, tree.Projects) {
		return nil
	}
	return fault.Denied.New("changing or removing a %s annotation requires Admin on %s", tag, tree.Projects).With("path", string(p))
}
