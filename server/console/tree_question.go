package console

import (
	"errors"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// question asks who has a permission or, with Principal, why that principal has or lacks it.
type question struct {
	Operation, Principal string
	Why                  *pb.ExplainResponse
	// Holders lists the principals that have the permission, with reasons. If it is nil, the page shows Who instead,
	// which has only the principals whose permissions the user may check.
	Holders *accessOverview
	Who     list[string]
	// Disabled marks those of Who that are disabled.
	Disabled map[string]bool
	// Shares lists the active shares and public links of a drive that allow the operation, to Principal if it is set.
	Shares list[*pb.DriveShare]
}

// ask fills in the answer, and returns the equivalent command line.
func (q *question) ask(v *visit, path string) (shown string, err error) {
	principal, err := v.findPerson(q.Principal)
	if err != nil {
		return "", err
	}
	if principal != "" {
		q.Principal = principal
		return "acquired acl explain " + q.Operation + " " + path + " --principal " + q.Principal, q.explain(v, path)
	}
	if err := q.fetchCheckable(v, path); err != nil {
		return "", err
	}
	if err := q.fetchShares(v, path); err != nil {
		return "", err
	}
	if !v.URL.Query().Has("principals_cursor") {
		err = q.fetchHolders(v, path)
	}
	return "acquired acl who-can " + q.Operation + " " + path, err
}

// explain answers for one principal. Its shares are an answer even if the user may not check its permissions.
func (q *question) explain(v *visit, path string) (err error) {
	if err := q.fetchShares(v, path); err != nil {
		return err
	}
	q.Why, err = v.acl.Explain(v.Context(), &pb.ExplainRequest{Principal: q.Principal, Operation: q.Operation, Path: path})
	if !q.HasShares() || err != nil && !errors.Is(err, fault.Denied) {
		return err
	}
	denied, listErr := v.deniedPrincipals(path, q.Operation)
	if slices.Contains(denied, q.Principal) || q.Why.GetReason() == "disabled" { // both override shares
		q.Shares.Items = slices.DeleteFunc(q.Shares.Items, func(s *pb.DriveShare) bool { return !s.Link })
		return err
	}
	return listErr
}

// HasShares reports whether Shares has more than links.
func (q question) HasShares() bool {
	return slices.ContainsFunc(q.Shares.Items, func(s *pb.DriveShare) bool { return !s.Link })
}

func (q *question) fetchCheckable(v *visit, path string) (err error) {
	q.Disabled = make(map[string]bool)
	q.Who, err = fetchList(v, "principals_cursor", answerHolders, func(cursor string, limit uint32) ([]string, string, error) {
		res, err := v.acl.WhoCan(v.Context(), &pb.WhoCanRequest{Operation: q.Operation, Path: path, Cursor: cursor, Limit: limit})
		for _, p := range res.GetDisabled() {
			q.Disabled[p] = true
		}
		return append(res.GetPrincipals(), res.GetDisabled()...), res.GetCursor(), err
	})
	return err
}

func (q *question) fetchShares(v *visit, path string) (err error) {
	if !strings.HasPrefix(path, "/drive/") {
		return nil
	}
	allowsOperation := func(s *pb.DriveShare) bool {
		hasRecipients := s.Link || len(s.With) > 0
		return hasRecipients && shareAllows(s, q.Operation)
	}
	shares := v.shares(&pb.DriveSharesRequest{Path: path, Principal: q.Principal})
	q.Shares, err = fetchOptionalList(v, "shares_cursor", answerHolders, filtered(shares, maxItems, allowsOperation))
	return err
}

// fetchHolders fills in Holders. Only the holders that are also in Who get a link to an explanation, because the API
// would refuse to explain the others.
func (q *question) fetchHolders(v *visit, path string) (err error) {
	q.Holders, err = v.accessTo(path, []string{q.Operation}, answerHolders)
	if errors.Is(err, fault.Exhausted) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, row := range q.Holders.Rows {
		for _, group := range row.Groups {
			for i, h := range group.Holders {
				if slices.Contains(q.Who.Items, h.Principal) {
					group.Holders[i].Explanation = address("/tree"+path, "operation", q.Operation, "principal", h.Principal)
				}
			}
		}
	}
	return nil
}

// Permissions returns the grants and denials of the explanation.
func (q question) Permissions() []permissionRow { return permissionRows(q.Why.GetPermissions()) }
