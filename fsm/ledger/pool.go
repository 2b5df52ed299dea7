package ledger

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file reads the resources of a pool: a ledger account from which allocations are granted to projects. The
// account's metadata can restrict those allocations to certain resources.

// inheritFormat makes grants inherit the resources of their pool.
const inheritFormat = 5

// PoolResources returns the resources that an account names, which need not exist. None means all.
func PoolResources(r kv.Reader, format uint32, account string) (resources []string) {
	p, err := path.Parse(account)
	if err != nil || format < inheritFormat {
		return nil
	}
	list := Metadatum(r, p, PoolResourcesKey)
	if list == "" {
		return nil
	}
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if name != "" && !strings.HasPrefix(name, "/") { // a stray comma must not stand for all of /resource
			name = string(tree.Resources) + "/" + name
		}
		resources = append(resources, name)
	}
	return resources
}

// InheritFromPool returns the request with the pool's resources filled in, unless the request names its own. It fails if
// one of the pool's resources does not exist, or if sees returns false for it. Skipping that resource could leave
// the list empty, and an empty list pays for all resources.
func InheritFromPool(r kv.Reader, format uint32, req *pb.GrantAllocationRequest, sees func(path.Path) bool) (*pb.GrantAllocationRequest, error) {
	if len(req.Resources) > 0 {
		return req, nil
	}
	req = proto.CloneOf(req)
	req.Resources = PoolResources(r, format, req.Source)
	for _, name := range req.Resources {
		p, err := path.Parse(name)
		if err != nil || !tree.Resources.Covers(p) || tree.Find(r, p) == nil || !sees(p) {
			return nil, fault.Conflict.New("the pool %s names a resource that does not exist or that you may not View: "+
				"correct its metadata %s, or name the resources in the grant", req.Source, PoolResourcesKey).With("path", req.Source)
		}
	}
	return req, nil
}
