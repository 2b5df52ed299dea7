package usage

import (
	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// A connector and an import work a record out anew each time, so its content changes with a usage
// factor or with the project of an account. If its id was voided, it is still the job that was refunded.

// findRefunded returns the result for a record of a Slurm job or an import whose id was voided, unless
// an administrator sends it as a correction. It returns nil for other records.
func (c *counting) findRefunded(s *sent, key bill.SeenKey, how how) *pb.UsageResult {
	if c.tx.Format < 4 || !isSlurmSource(s.source) && !how.derived || !c.hasVoided(key.Resource) {
		return nil
	}
	for first := range voidedByContent.WithPrefix(c.tx, key) {
		if !how.derived && acl.MayOne(c.tx, &c.tx.Caller, c.tx.Time, command.Admin)(s.resource) {
			return nil
		}
		return &pb.UsageResult{State: duplicate, FirstIndex: first.Key.ID.Index, Reason: "this job was refunded, and is not charged again"}
	}
	return nil
}

func (c *counting) hasVoided(resource uint64) bool {
	found, known := c.anyVoided[resource]
	if !known {
		for range voidedByResource.Scan(c.tx, schema.NodeID(resource), nil, false) {
			found = true
			break
		}
		c.anyVoided[resource] = found
	}
	return found
}
