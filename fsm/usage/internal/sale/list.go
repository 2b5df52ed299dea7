package sale

import (
	"cmp"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// List lists open sales.
var List = command.DefineQuery(&schema.Commands, "usage.sales", mayList, list)

// mayList leaves the permissions to the body, which checks them for each sale.
func mayList(_ kv.Reader, req *pb.SalesRequest) ([]command.Need, error) {
	_, badScope := meter.ParseScope(req.Project, req.Resource)
	_, badLimit := command.Lines(req.Limit)
	_, badCursor := parseCursor(req.Cursor)
	if err := cmp.Or(badScope, badLimit, badCursor); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// parseCursor returns the key of a page's first sale.
func parseCursor(cursor string) (timeKey, error) {
	if cursor == "" {
		return timeKey{}, nil
	}
	return schema.DecodeCursor(cursor, (*timeKey).fields)
}

// list needs no index, because open sales are in memory and limited to maxOpen.
func list(v *command.Reading, req *pb.SalesRequest) (*pb.SalesResponse, error) {
	in, _ := meter.ParseScope(req.Project, req.Resource)
	if err := checkVisible(v, in); err != nil {
		return nil, err
	}
	limit, _ := command.Lines(req.Limit)
	first, _ := parseCursor(req.Cursor)
	caller := tree.RefTo(v, v.Caller.Principal)
	reads := acl.MayOne(v, &v.Caller, v.Time, command.Read)
	oversees := acl.MayOne(v, &v.Caller, v.Time, command.Read, command.Meter, command.Admin)
	names := acl.NamesFor(v, &v.Caller, v.Time)

	res := &pb.SalesResponse{}
	for s := range openSales.From(v, first) {
		isListed := s.isIn(in) && (s.user.Born == caller.Born || reads(s.project.Path) || oversees(s.resource.Path))
		if !isListed {
			continue
		}
		if len(res.Sales) == limit {
			next := timeKey{s.expires, s.id}
			res.Cursor = schema.EncodeCursor(next.fields)
			break
		}
		res.Sales = append(res.Sales, s.describeWith(v, names))
	}
	return res, nil
}

// checkVisible keeps a misspelt name from passing for one without sales.
func checkVisible(v *command.Reading, in meter.Scope) error {
	sees := acl.MayOne(v, &v.Caller, v.Time, command.View)
	for _, p := range [...]path.Path{in.Project, in.Resource} {
		if p != "" && (tree.Find(v, p) == nil || !sees(p)) {
			return command.NotFound(p)
		}
	}
	return nil
}

func (s *sale) isIn(in meter.Scope) bool {
	return cmp.Or(in.Project, path.Root).Covers(s.project.Path) && cmp.Or(in.Resource, path.Root).Covers(s.resource.Path)
}

// describeWith hides the names that the caller may not View.
func (s *sale) describeWith(r kv.Reader, names *acl.Names) *pb.Sale {
	shown := s.describe(r)
	shown.User = names.Of(s.user.Current(r))
	shown.Project = names.Of(s.project.Path)
	shown.Resource = names.Of(s.resource.Path)
	return shown
}
