package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/slurmtag"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// slurmTagFormat is the first format in which a manager cannot lift a restriction on Slurm.
const slurmTagFormat = 7

// mayLiftSlurmTag checks the replacement or removal of an annotation. The managers of a project and of those
// above it have Admin on it, so that is not enough.
func (c *changer) mayLiftSlurmTag(p path.Path, tag string, unique uint64) error {
	if c.tx.Format < slurmTagFormat || unique == 0 || !slurmtag.Restricts(tag) || !tree.IsProject(p) {
		return nil
	}
	if c.caller().wouldAllow(command.Admin, tree.Projects) {
		return nil
	}
	return fault.Denied.New("changing or removing a %s annotation requires Admin on %s", tag, tree.Projects).With("path", string(p))
}
