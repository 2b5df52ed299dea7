package identity

import (
	"slices"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A project key is an access key that has a project, and is limited to exactly that project. Its record has the
// project's unique id, which tells it apart from other keys that are limited to paths: services accept a project key,
// because they are told its project.

// projectKeyFormat is the first format with project keys. Before it, a key's project was only a default.
const projectKeyFormat = 10

// asksForProjectKey reports whether a request creates a project key. project and under are its parsed fields.
func asksForProjectKey(r kv.Reader, req *pb.CreateAccessKeyRequest, project path.Path, under []path.Path) bool {
	namesOtherPaths := slices.ContainsFunc(under, func(p path.Path) bool { return p != project })
	if project == "" || req.Resource != "" || namesOtherPaths {
		return false
	}
	var format uint32
	kv.MeterOf(r).Uncounted(func() { format = system.CurrentFormat(r) }) // earlier formats did not have this read
	return format >= projectKeyFormat
}

// IsAcceptedByServices reports whether a service may treat the key as its owner's login. A service cannot enforce a
// limit to paths, so the only such key that it may accept is a project key whose project still exists.
func (k *AccessKey) IsAcceptedByServices(r kv.Reader) bool {
	if !k.limits.HasPaths() {
		return true
	}
	return k.projectNodeID != 0 && tree.RefTo(r, k.Project).NodeID == k.projectNodeID
}
