package claim

import (
	"math"
	"math/bits"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	units "acquired/fsm/core/unit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file creates and removes resources, the things that projects can claim. A resource can have parts, which are
// other resources that each unit of it also counts as. A pool is a resource with individual units, such as IP
// addresses, and its rest period is how long a released unit stays unavailable.

// PutResource creates or changes a resource.
var PutResource = command.Since(2, command.Audited(
	command.Define(&Commands, "claim.put_resource", mayPutResource, putResource),
	func(req *pb.PutResourceRequest) *command.Note { return command.NoteOn("put resource", req.Path) }))

// RemoveResource removes a resource that no claim holds, together with its quotas.
var RemoveResource = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "claim.remove_resource", mayRemoveResource, removeResource)),
	func(req *pb.RemoveResourceRequest) *command.Note { return command.NoteOn("remove resource", req.Path) }))

func mayPutResource(r kv.Reader, req *pb.PutResourceRequest) ([]command.Need, error) {
	p, err := path.ParseBelow(tree.Resources, "resource", req.Path)
	if err != nil {
		return nil, err
	}
	parts, err := parseItems(req.Parts)
	if err != nil {
		return nil, err
	}
	if _, _, err := parseSpans(req.Ranges); err != nil {
		return nil, err
	}
	if err := checkUnit(p, req.GetUnit()); err != nil {
		return nil, err
	}
	// The limit leaves half of the int64 range of nanoseconds for the log time to which the rest period is added.
	const maxRestSeconds = math.MaxInt64 / 1_000_000_000 / 2
	if req.GetRestSeconds() > maxRestSeconds {
		return nil, fault.Invalid.New("a rest period of %d seconds is too long: the limit is %d", req.GetRestSeconds(), maxRestSeconds)
	}
	needs := []command.Need{needToPut(r, p)}
	for _, part := range parts {
		if part.path == p {
			return nil, fault.Invalid.New("%s cannot be a part of itself", p)
		}
		if part.units != nil {
			return nil, fault.Invalid.New("part %s: give an amount, not specific units", part.path)
		}
		needs = append(needs, command.Need{Operation: command.View, Path: part.path})
	}
	return needs, nil
}

// needToPut returns the permission to change a resource, or to create it if it does not exist.
func needToPut(r kv.Reader, p path.Path) command.Need {
	if tree.Find(r, p) != nil {
		return command.Need{Operation: command.Admin, Path: p}
	}
	return command.Need{Operation: command.Write, Path: tree.Nearest(r, p).Path, Above: true}
}

func putResource(tx *command.Tx, req *pb.PutResourceRequest) (*pb.PutResourceResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	rsrc, err := ensureResource(tx, p)
	if err != nil {
		return nil, err
	}
	if req.NoParts {
		rsrc.parts = nil
	}
	if len(req.Parts) > 0 {
		parts, _ := parseItems(req.Parts)
		if rsrc.parts, err = resolveParts(tx, parts); err != nil {
			return nil, err
		}
	}
	if len(req.Ranges) > 0 {
		kind, ranges, _ := parseSpans(req.Ranges)
		if err := changeRanges(tx, &rsrc, kind, ranges); err != nil {
			return nil, err
		}
	}
	if req.RestSeconds != nil {
		rsrc.rest = int64(*req.RestSeconds) * 1_000_000_000
	}
	if req.Unit != nil {
		if err := rsrc.checkKeepsScale(tx, units.Unit(*req.Unit)); err != nil {
			return nil, err
		}
		rsrc.unit = *req.Unit
	}
	if req.SelfService != nil {
		rsrc.selfService = *req.SelfService
	}
	resources.Put(tx.Tx, rsrc)
	return &pb.PutResourceResponse{Index: tx.Index}, nil
}

// resolveParts looks up the parts of a resource. They must exist, and must not be pools.
func resolveParts(r kv.Reader, items []itemSpec) (parts []amount, err error) {
	for _, it := range items {
		rsrc, ok := resourcesByPath.Find(r, it.path)
		if !ok {
			return nil, command.NotFound(it.path)
		}
		if rsrc.sort != noUnits {
			return nil, fault.Invalid.New("%s is a pool, so it cannot be a part of another resource: claim it directly", it.path)
		}
		parts = append(parts, amount{rsrc.nodeID, it.n})
	}
	return parts, nil
}

// ensureResource returns the resource at p. It creates the resource and its ancestors if they are missing.
func ensureResource(tx *command.Tx, p path.Path) (resource, error) {
	if rsrc, ok := resourcesByPath.Find(tx, p); ok {
		return rsrc, nil
	}
	var above uint64
	if p.Parent() != tree.Resources {
		rsrc, err := ensureResource(tx, p.Parent())
		if err != nil {
			return resource{}, err
		}
		above = rsrc.nodeID
	} else if err := tree.CreateParents(tx, p); err != nil {
		return resource{}, err
	}
	if err := incrementCount(tx, resourceCount, MaxResources); err != nil {
		return resource{}, err
	}
	if err := tree.Create(tx, p, tree.Kept); err != nil {
		return resource{}, err
	}
	rsrc := resource{nodeID: tree.Find(tx, p).NodeID, path: p, above: above}
	if err := resourcesPerUser.Charge(tx, callerOf(tx), idKey(rsrc.nodeID)); err != nil {
		return resource{}, err
	}
	tx.RecordChanges() // for the audit log: other commands, such as the first move to a tier, also create resources
	resources.Put(tx.Tx, rsrc)
	return rsrc, nil
}

func mayRemoveResource(_ kv.Reader, req *pb.RemoveResourceRequest) ([]command.Need, error) {
	p, err := path.ParseBelow(tree.Resources, "resource", req.Path)
	return []command.Need{{Operation: command.Write, Path: p.Parent()}, {Operation: command.Admin, Path: p}}, err
}

func removeResource(tx *command.Tx, req *pb.RemoveResourceRequest) (*pb.RemoveResourceResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	rsrc, ok := resourcesByPath.Find(tx, p)
	if !ok {
		return nil, command.NotFound(p)
	}
	// The counter of /project includes the claims of all projects.
	if top := tree.Find(tx, tree.Projects); top != nil {
		if n := usageAt(tx, counterKey{top.NodeID, rsrc.nodeID, 0}); n > 0 {
			return nil, fault.Conflict.New("cannot remove %[2]s: claims still hold %[1]d of its units; release them first", n, p).With("path", string(p))
		}
	}
	for other := range resources.All(tx) {
		if slices.ContainsFunc(other.parts, func(a amount) bool { return a.resource == rsrc.nodeID }) {
			return nil, fault.Conflict.New("cannot remove %s: it is a part of the resource %s", p, other.path).With("path", string(p))
		}
	}
	if err := changeRanges(tx, &rsrc, rsrc.sort, nil); err != nil {
		return nil, err
	}
	if err := acl.RemoveKept(tx, p); err != nil {
		return nil, err
	}
	for set := range limitsByResource.Scan(tx, idKey(rsrc.nodeID), nil, false) {
		dropLimits(tx, &set)
	}
	resources.Delete(tx.Tx, idKey(rsrc.nodeID))
	resourcesPerUser.Release(tx, idKey(rsrc.nodeID))
	decrementCount(tx, resourceCount)
	return &pb.RemoveResourceResponse{Index: tx.Index}, nil
}

// itemSpec is a parsed item of a request: an amount of a resource, or specific units of a pool.
type itemSpec struct {
	path  path.Path
	n     uint64
	kind  unitKind
	units []span
}

// parseItems parses and validates the items of a request, and keeps their order.
func parseItems(all []*pb.ClaimItem) (items []itemSpec, err error) {
	if len(all) > MaxItems {
		return nil, fault.Invalid.New("too many resources: %d given, and the limit is %d", len(all), MaxItems)
	}
	for _, i := range all {
		want := itemSpec{n: i.GetAmount()}
		want.path, err = path.ParseBelow(tree.Resources, "resource", i.GetResource())
		if err != nil {
			return nil, err
		}
		want.kind, want.units, err = parseSpans(i.GetUnits())
		if err != nil {
			return nil, err
		}
		if want.units != nil {
			named := totalLength(want.units)
			if want.n != 0 && want.n != named {
				return nil, fault.Invalid.New("%s: the amount is %d, but %d units are listed", want.path, want.n, named)
			}
			want.n = named
		}
		if want.n == 0 || want.n > MaxAmount {
			return nil, fault.Invalid.New("%s: the amount must be 1 to 2^62, not %d", want.path, want.n)
		}
		if slices.ContainsFunc(items, func(other itemSpec) bool { return other.path == want.path }) {
			return nil, fault.Invalid.New("%s is listed more than once", want.path)
		}
		items = append(items, want)
	}
	return items, nil
}

// mulCapped returns n * each, capped at MaxAmount + 1, which exceeds every limit.
func mulCapped(n, each uint64) uint64 {
	hi, lo := bits.Mul64(n, each)
	if hi > 0 {
		return MaxAmount + 1
	}
	return min(lo, MaxAmount+1)
}

// recordCount is the number of records of a kind that is kept in memory: resourceCount or limitCount.
type recordCount struct {
	what string
	n    uint64
}

func (k *recordCount) fields(f kv.Fields) kv.Fields { return f.Text(&k.what).Uint(&k.n) }

const (
	resourceCount = "resources"
	limitCount    = "limits"
)

var recordCounts = kv.NewTable(&Schema, "claim/count", (*recordCount).fields,
	func(k recordCount) kv.StringKey { return kv.StringKey(k.what) }, kv.Resident)

// incrementCount counts one more record of a kind. It fails if the count has reached the limit.
func incrementCount(tx *command.Tx, what string, limit uint64) error {
	k, _ := recordCounts.Get(tx, kv.StringKey(what))
	if k.n >= limit {
		return fault.Exhausted.New("the cluster has reached its limit of %d %s", k.n, what)
	}
	recordCounts.Put(tx.Tx, recordCount{what, k.n + 1})
	return nil
}

func decrementCount(tx *command.Tx, what string) {
	k, _ := recordCounts.Get(tx, kv.StringKey(what))
	recordCounts.Put(tx.Tx, recordCount{what, k.n - 1})
}

// describeItem converts an item to its API message.
func describeItem(r kv.Reader, it item) *pb.ClaimItem {
	rsrc := resources.Ref(r, idKey(it.resource))
	return &pb.ClaimItem{Resource: string(rsrc.path), Amount: it.n, Units: rsrc.sort.formatAll(it.units)}
}
