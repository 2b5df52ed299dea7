package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// List returns one page of a path's children or, if the request is recursive, of its descendants. It leaves
// out the nodes that the caller may not View.
var List = command.DefineQuery(&Commands, "acl.list", mayList, answerList)

func mayList(_ kv.Reader, req *pb.ListRequest) ([]command.Need, error) { return mayView(req.Path) }

// mayView is the authorization rule for queries that require View on one path.
func mayView(name string) ([]command.Need, error) {
	p, err := path.Parse(name)
	if err != nil {
		return nil, err
	}
	return []command.Need{{Operation: command.View, Path: p}}, nil
}

func answerList(v *command.ReadView, req *pb.ListRequest) (*pb.ListResponse, error) {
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
	selection, err := SelectByAnnotations(v, req.Selector, func(n *tree.Node) bool {
		return n.Path != p && (req.Recursive || n.Path.Parent() == p)
	})
	if err != nil {
		return nil, err
	}
	who := callerOf(v)
	if tree.Find(v, p) == nil {
		return nil, command.NotFound(p)
	}
	nodes := tree.Children(v, p, after)
	if req.Recursive {
		nodes = tree.DescendantsBut(v, p, after, func(below path.Path) bool { return who.refusedBelow(below, command.View) })
	}
	res := &pb.ListResponse{Selected: req.Selector != ""}
	for n := range selection.Filter(v, nodes, p, after) {
		if !who.mayView(n.Path) {
			continue
		}
		if len(res.Nodes) == limit {
			res.Cursor = res.Nodes[limit-1].Path
			break
		}
		res.Nodes = append(res.Nodes, shown(n))
	}
	return res, nil
}

func shown(n *tree.Node) *pb.Node {
	return &pb.Node{Path: string(n.Path), Kind: n.Kind.String(), Created: n.Created}
}
