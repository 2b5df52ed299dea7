package claim

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Verify recomputes the counters and the pools from the claims, and reports any differences.
var Verify = command.Exhaustive(command.DefineQuery(&Commands, "claim.verify", mayVerify, verify))

func mayVerify(kv.Reader, *pb.VerifyClaimsRequest) ([]command.Need, error) {
	return []command.Need{{Operation: command.Read, Path: tree.Projects}}, nil
}

// maxFindings is the maximum number of findings in a response.
const maxFindings = 100

// verify is the body of Verify. It streams the claims, and keeps only their totals and units in memory.
func verify(v *command.ReadView, _ *pb.VerifyClaimsRequest) (*pb.VerifyClaimsResponse, error) {
	res := &pb.VerifyClaimsResponse{Index: v.Index}
	report := func(format string, args ...any) {
		if len(res.Findings) < maxFindings {
			res.Findings = append(res.Findings, fmt.Sprintf(format, args...))
		}
	}
	sums := make(map[counterKey]uint64)
	units := make(map[uint64][]span)  // by pool
	inside := make(map[string]uint64) // by outer claim
	for c := range claims.All(v) {
		res.Claims++
		totals := c.countedAmounts(v)
		for _, p := range projectChain(v, c.project) {
			for _, counted := range totals {
				sums[counterKey{p.nodeID, counted.resource, 0}] += counted.n
				if c.principal != 0 {
					sums[counterKey{p.nodeID, counted.resource, c.principal}] += counted.n
				}
			}
		}
		for _, it := range c.items {
			units[it.resource] = append(units[it.resource], it.units...)
		}
		if c.within != "" {
			inside[c.within]++
		}
		if _, ok := expiries.Get(v, timeKey{c.ends, c.id}); ok != (c.ends != 0) {
			report("claim %s: its expiry, %d, does not match the index of expiries (indexed: %t)", c.id, c.ends, ok)
		}
	}

	// Each stored counter must equal the sum of its claims.
	for stored := range counters.All(v) {
		res.Counters++
		if sum := sums[stored.at]; sum != stored.n {
			report("the usage of resource %s in project %d (principal %d) is stored as %d, but its claims add up to %d",
				resources.Ref(v, idKey(stored.at.resource)).path, stored.at.project, stored.at.principal, stored.n, sum)
		}
		delete(sums, stored.at)
	}
	if len(sums) > 0 {
		report("%d usage counters are missing", len(sums))
	}

	// Each claim must know how many claims are nested in it.
	for c := range claims.All(v) {
		if c.inside != inside[c.id] {
			report("claim %s records %d claims within it, but %d exist", c.id, c.inside, inside[c.id])
		}
		delete(inside, c.id)
	}
	if len(inside) > 0 {
		report("some claims are within %d parent claims that do not exist", len(inside))
	}

	// The claimed, free and resting units of each pool must add up to its ranges.
	for f := range freeUnits.All(v) {
		units[f.pool] = append(units[f.pool], f.span)
	}
	for u := range restingUnits.All(v) {
		units[u.pool] = append(units[u.pool], u.span)
	}
	for rsrc := range resources.All(v) {
		found := rsrc.sort.formatAll(mergeSpans(units[rsrc.nodeID]))
		declared := rsrc.sort.formatAll(rsrc.ranges)
		if fmt.Sprint(found) != fmt.Sprint(declared) {
			report("the pool %s has the units %v, but its free, resting and claimed units add up to %v", rsrc.path, declared, found)
		}
	}
	return res, nil
}
