package acl

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// Export returns the nodes at and below a path that the caller may View, with their annotations as Describe shows
// them. A page ends early when it reaches MaxExportBytes.
var Export = command.DefineQuery(&Commands, "acl.export", mayExport, answerExport)

// MaxExportBytes is the size at which a page of an export ends. The last node can take the page over this size.
const MaxExportBytes = 4 << 20

func mayExport(_ kv.Reader, req *pb.ExportRequest) ([]command.Need, error) { return mayView(req.Path) }

func answerExport(v *command.ReadView, req *pb.ExportRequest) (*pb.ExportResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	limit, err := pageLimit(req.Limit)
	if err != nil {
		return nil, err
	}
	after, err := cursorPath(req.Cursor)
	if err != nil {
		return nil, err
	}
	who := callerOf(v)
	if tree.Find(v, p) == nil {
		return nil, command.NotFound(p)
	}
	res := &pb.ExportResponse{}
	bytes := 0
	for n := range tree.Subtree(v, p, after) {
		if !who.mayView(n.Path) {
			continue
		}
		if len(res.Nodes) == limit || bytes >= MaxExportBytes {
			res.Cursor = res.Nodes[len(res.Nodes)-1].Node.Path
			break
		}
		exported := &pb.ExportedNode{Node: shown(n), Annotations: who.annotations(n.Path)}
		exported.Denials, exported.HasGrants = exportPermissions(&who, n.Path)
		if identity.IsPrincipal(n) {
			exported.Link = v.ExportLink(n.Path)
		}
		bytes += proto.Size(exported)
		res.Nodes = append(res.Nodes, exported)
	}
	return res, nil
}

// exportPermissions returns a node's denials, and whether the node has grants. It only considers the rules that the
// Permissions query would show to the subject.
func exportPermissions(who *subject, p path.Path) (denials []*pb.PermissionEntry, hasGrants bool) {
	if !grants.IsMarked(who.r, p) {
		return nil, false
	}
	list := permissionList{who: *who, path: p}
	for rule := range grants.Denials.At(who.r, p) {
		if list.shows(&rule) {
			denials = append(denials, who.showEntries(grants.Denials, &rule, ^operationSet(0))...)
		}
	}
	slices.SortFunc(denials, compareEntries)
	for rule := range grants.Grants.At(who.r, p) {
		if operationsOf(&rule, who.now) != 0 && list.shows(&rule) {
			return denials, true
		}
	}
	return denials, false
}
