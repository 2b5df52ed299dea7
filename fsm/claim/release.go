package claim

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Release ends claims, and Keep removes their expiry. Both require the same permissions as Place.
var (
	Release = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "claim.release", mayReleaseOrKeep[*pb.ReleaseClaimsRequest], releaseClaims))))
	Keep    = command.Since(2, command.Essential(command.Routine(command.Define(&Commands, "claim.keep", mayReleaseOrKeep[*pb.KeepClaimsRequest], keepClaims))))
)

// maxReleased is the maximum number of claims that one call ends, including nested ones.
const maxReleased = 10_000

// mayReleaseOrKeep only validates the ids. The body looks up the claims, and then checks permissions.
func mayReleaseOrKeep[Req interface {
	proto.Message
	GetIds() []string
}](_ kv.Reader, req Req) ([]command.Need, error) {
	if err := checkIDs(req.GetIds()); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// findManagedClaim returns a claim, and checks that the caller may manage it.
func findManagedClaim(tx *command.Tx, id string) (c claim, err error) {
	c, ok := claims.Get(tx, kv.StringKey(id))
	if !ok {
		return c, noClaim(id)
	}
	return c, checkMayManage(tx, c.project, c.resources(tx))
}

func noClaim(id string) *fault.Fault {
	return fault.NotFound.New("claim %s not found", id).With("id", id)
}

func (c *claim) resources(r kv.Reader) (all []path.Path) {
	for _, it := range c.items {
		all = append(all, resources.Ref(r, idKey(it.resource)).path)
	}
	return all
}

// releaseClaims is the body of Release. It skips claims that have already ended, so a retry succeeds.
func releaseClaims(tx *command.Tx, req *pb.ReleaseClaimsRequest) (*pb.ReleaseClaimsResponse, error) {
	res := &pb.ReleaseClaimsResponse{Index: tx.Index}
	for _, id := range req.Ids {
		c, err := findManagedClaim(tx, id)
		if err != nil {
			if _, hasEnded := endedClaimsByID.Find(tx, kv.StringKey(id)); hasEnded {
				continue
			}
			return nil, err
		}
		res.Released += 1 + c.inside
		if res.Released > maxReleased {
			return nil, fault.Invalid.New("cannot release more than %d claims in one call, including the claims within them: release fewer at once", maxReleased)
		}
		endClaim(tx, &c)
	}
	return res, nil
}

// endClaim deletes a claim and the claims nested in it, returns their amounts and units, and records their
// ids as used.
func endClaim(tx *command.Tx, c *claim) {
	if c.inside > 0 {
		var inner []claim
		for cl := range claimsWithin.Scan(tx, kv.StringKey(c.id), nil, false) {
			inner = append(inner, cl)
		}
		for i := range inner {
			endClaim(tx, &inner[i])
		}
	}
	if c.within != "" {
		outer, _ := claims.Get(tx, kv.StringKey(c.within))
		outer.inside--
		claims.Put(tx.Tx, outer)
	}
	c.subtractFromCounters(tx)
	for _, it := range c.items {
		if it.units != nil {
			releaseUnits(tx, resources.Ref(tx, idKey(it.resource)), it.units)
		}
	}
	claims.Delete(tx.Tx, kv.StringKey(c.id))
	if c.ends != 0 {
		expiries.Delete(tx.Tx, timeKey{c.ends, c.id})
	}
	endedClaims.Insert(tx.Tx, endedClaim{c.id, tx.Time})
}

// subtractFromCounters subtracts the claim from the counters of its project and all ancestors.
func (c *claim) subtractFromCounters(tx *command.Tx) {
	totals := c.countedAmounts(tx)
	for _, p := range projectChain(tx, c.project) {
		for _, counted := range totals {
			subtractUsage(tx, p.nodeID, c.principal, counted)
		}
	}
}

func keepClaims(tx *command.Tx, req *pb.KeepClaimsRequest) (*pb.KeepClaimsResponse, error) {
	for _, id := range req.Ids {
		c, err := findManagedClaim(tx, id)
		if err != nil {
			return nil, err
		}
		if c.ends == 0 {
			continue
		}
		expiries.Delete(tx.Tx, timeKey{c.ends, id})
		c.ends = 0
		claims.Put(tx.Tx, c)
	}
	return &pb.KeepClaimsResponse{Index: tx.Index}, nil
}
