package console

import (
	"slices"
	"strconv"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// requestsPage lists the requests that the user can approve, and all of the user's own.
type requestsPage struct {
	Waiting, Own list[*pb.AskedCommand]
	// SetsRules reports whether the user may change the policy.
	SetsRules bool
}

func requests(v *visit) (err error) {
	var page requestsPage
	if page.Waiting, err = fetchList(v, "cursor", rows, v.openRequests(false)); err != nil {
		return err
	}
	page.Own, err = fetchList(v, "own_cursor", rows, func(cursor string, limit uint32) ([]*pb.AskedCommand, string, error) {
		res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Mine: true, Cursor: cursor, Limit: limit})
		return res.GetRequests(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	if page.SetsRules, err = v.can("Admin", "/"); err != nil {
		return err
	}
	return v.show("requests", "Requests", "acquired request list", page)
}

// decisionsPage lists the closed requests that the user may read, of one project or of all.
type decisionsPage struct {
	Project string
	Closed  list[*pb.AskedCommand]
}

func decisions(v *visit) (err error) {
	page := decisionsPage{Project: v.URL.Query().Get("project")}
	page.Closed, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.AskedCommand, string, error) {
		res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Closed: true, Project: page.Project, Cursor: cursor, Limit: limit})
		return res.GetRequests(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	verb := "acquired request list --closed"
	if page.Project != "" {
		verb += " --project " + page.Project
	}
	return v.show("decisions", "Past decisions", verb, page)
}

// takesPartIn reports whether the user can decide or withdraw an open request. Being able to read the request is not
// enough, because auditors and a project's leaders can read requests that they cannot answer.
func (v *visit) takesPartIn(id string) (bool, error) {
	number, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return false, err
	}
	// The cursor is a request's number, so this asks for the first listed request from id on.
	res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Cursor: strconv.FormatUint(number-1, 10), Limit: 1})
	return len(res.GetRequests()) == 1 && res.Requests[0].Id == id && !res.Requests[0].ReadOnly, err
}

// openRequests fetches the user's own open requests, or those of others.
func (v *visit) openRequests(own bool) fetchFunc[*pb.AskedCommand] {
	return func(cursor string, _ uint32) ([]*pb.AskedCommand, string, error) {
		// Always a full page: most of it may be filtered out here.
		res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Mine: own, Cursor: cursor, Limit: rows})
		return slices.DeleteFunc(res.GetRequests(), func(r *pb.AskedCommand) bool {
			return r.State != "open" || r.ReadOnly || !own && r.Asker == v.Me.Principal
		}), res.GetCursor(), err
	}
}

// requestsOfOthers returns the open requests that other people have made about a project.
func (v *visit) requestsOfOthers(project string) ([]*pb.AskedCommand, error) {
	all, err := fetchAll("requests", func(cursor string, limit uint32) ([]*pb.AskedCommand, string, error) {
		res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Project: project, Cursor: cursor, Limit: limit})
		return res.GetRequests(), res.GetCursor(), err
	})
	if fault.KindOf(err) == fault.Exhausted { // a flood of requests must not take the project's page down
		return nil, nil
	}
	return slices.DeleteFunc(all, func(r *pb.AskedCommand) bool { return r.Asker == v.Me.Principal }), err
}

func (v *visit) requestPolicy() (*pb.RequestPolicy, error) {
	return v.request.Policy(v.Context(), &pb.RequestPolicyRequest{})
}
