package console

import (
	"reflect"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// This file builds the table of who has access to a path. A holder is a principal that may perform an operation, either
// through an explicit grant or through clauses, which are access rules that require roles.

// A path's page names this many holders of each operation, and more of the one that the user asks about.
const overviewHolders, answerHolders = 12, 200

// accessOverview says who has access to a path.
type accessOverview struct {
	Rows []access
	// Unheld are the operations of which the user can see no holder.
	Unheld []string
	// Incomplete reports that there may be holders that are hidden from the user.
	Incomplete bool
}

// access is one row of the table. It covers all operations that have the same holders for the same reasons.
type access struct {
	Operations []string
	Everyone   bool
	Groups     []holderGroup
	// Others counts the holders that are not named.
	Others uint32
	// Truncated reports that the page's limit has left some of them out.
	Truncated bool
}

// holderGroup lists principals that have an operation for the same reason.
type holderGroup struct {
	accessReason
	Holders []holder
}

// accessReason is why a principal has an operation: a grant if GrantAt is set, and otherwise the clauses.
type accessReason struct {
	// Roles are the holder's roles that satisfy the clauses. It is empty if the user may see none of them.
	Roles string
	// GrantAt is the path of the grant. GrantTo is empty if it names the holder itself.
	GrantAt, GrantTo string
	Until            int64
	// Hidden reports that the user may see none of the holder's reasons.
	Hidden bool
}

type holder struct {
	Principal string
	// DisabledWorkload tells the template to mark the holder as disabled. A user's name gets that mark automatically.
	DisabledWorkload bool
	// Explanation is the address that explains the holder's access, or empty.
	Explanation string
}

func holderOf(h *pb.PermissionHolder) holder {
	return holder{Principal: h.Principal, DisabledWorkload: h.Disabled && !isUserPath(h.Principal)}
}

func (v *visit) accessTo(path string, operations []string, limit int) (*accessOverview, error) {
	res, err := v.permission.Holders(v.Context(), &pb.PermissionHoldersRequest{Path: path, Operations: operations, Limit: uint32(limit)})
	if err != nil {
		return nil, err
	}
	overview := new(accessOverview)
	for _, o := range res.Operations {
		overview.Incomplete = overview.Incomplete || o.Incomplete
		if !o.Everyone && len(o.Holders) == 0 && o.Others == 0 {
			overview.Unheld = append(overview.Unheld, o.Operation)
			continue
		}
		overview.add(access{
			Operations: []string{o.Operation}, Everyone: o.Everyone, Groups: groupByReason(o.Holders),
			Others: o.Others, Truncated: o.Others > 0 && len(o.Holders) == limit,
		})
	}
	return overview, nil
}

// add merges a row with an earlier one that reads the same. A truncated row stays apart, because it links
// to the rest of its operation's holders.
func (o *accessOverview) add(row access) {
	for i, earlier := range o.Rows {
		isSame := earlier.Everyone == row.Everyone && earlier.Others == row.Others && reflect.DeepEqual(earlier.Groups, row.Groups)
		if isSame && !row.Truncated {
			o.Rows[i].Operations = append(earlier.Operations, row.Operations...)
			return
		}
	}
	o.Rows = append(o.Rows, row)
}

// groupByReason puts each holder into one group for each of its reasons.
func groupByReason(holders []*pb.PermissionHolder) (groups []holderGroup) {
	for _, h := range holders {
		for _, reason := range reasonsOf(h) {
			i := slices.IndexFunc(groups, func(g holderGroup) bool { return g.accessReason == reason })
			if i < 0 {
				i, groups = len(groups), append(groups, holderGroup{accessReason: reason})
			}
			groups[i].Holders = append(groups[i].Holders, holderOf(h))
		}
	}
	return groups
}

func reasonsOf(h *pb.PermissionHolder) (reasons []accessReason) {
	if h.ByClause {
		var roles []string
		for _, role := range h.Roles {
			roles = append(roles, groupName(role))
		}
		reasons = append(reasons, accessReason{Roles: strings.Join(roles, " and ")})
	}
	for _, grant := range h.Grants {
		reason := accessReason{GrantAt: grant.Path, Until: grant.EndUnixNanos}
		if grant.To != h.Principal {
			reason.GrantTo = groupName(grant.To)
		}
		reasons = append(reasons, reason)
	}
	if len(reasons) == 0 {
		return []accessReason{{Hidden: true}}
	}
	return reasons
}
