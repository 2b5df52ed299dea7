package project

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// AddMembers adds and invites many people at once, such as a class.
var AddMembers = command.Since(4, command.Audited(command.Define(&Commands, "project.add_members", mayAddMembers, addMembers), noteAddMembers))

// From largeClassFormat on, one call adds up to maxClass people.
const (
	largeClassFormat = 5
	maxClass         = 2000
)

// classLimit returns the maximum number of people in one AddMembers call, which depends on the format.
func classLimit(r kv.Reader) int {
	var format uint32
	kv.MeterOf(r).Uncounted(func() { format = system.CurrentFormat(r) }) // not charged, as format 4 had no such read
	if format < largeClassFormat {
		return MaxNamed
	}
	return maxClass
}

func mayAddMembers(r kv.Reader, req *pb.AddMembersRequest) ([]command.Need, error) {
	needs, err := requireAdmin(req.Project)
	if err != nil {
		return nil, err
	}
	limit := classLimit(r)
	if n := len(req.Members); n < 1 || n > limit {
		return nil, fault.Invalid.New("one call must add 1 to %[2]d people, not %[1]d", n, limit)
	}
	named := make(map[string]bool)
	for _, entry := range req.Members {
		name := strings.ToLower(entry.GetAddress())
		switch {
		case (entry.GetPrincipal() == "") == (entry.GetAddress() == ""):
			err = fault.Invalid.New("each new member needs either a principal or an e-mail address")
		case entry.Address != "":
			err = notify.CheckEmail(entry.Address)
		default:
			var principal path.Path
			principal, err = identity.ParsePrincipal(entry.Principal)
			name = string(principal)
			needs = append(needs, command.Need{Operation: command.View, Path: principal, OrSelf: true})
		}
		if err != nil {
			return nil, err
		}
		if named[name] {
			return nil, fault.Invalid.New("%s is listed twice", name)
		}
		named[name] = true
	}
	return needs, nil
}

// addMembers invites each e-mail address and adds each principal. For an existing member, it can only extend
// the end date.
func addMembers(tx *command.Tx, req *pb.AddMembersRequest) (*pb.AddMembersResponse, error) {
	p, _ := parseProject(req.Project)
	proj, err := findProject(tx, p)
	if err != nil {
		return nil, err
	}
	if err := CheckNotArchived(tx, p); err != nil {
		return nil, err
	}
	res := &pb.AddMembersResponse{Index: tx.Index}
	// New members with the same end date share one notification. ends keeps the order deterministic.
	var ends []int64
	added := make(map[int64][]path.Path)
	var invited []invitation
	limit := endLimitIn(tx, p)
	for _, entry := range req.Members {
		end, err := limit.resolve(tx, entry.EndUnixNanos)
		if err != nil {
			return nil, err
		}
		if entry.Address != "" {
			invited = append(invited, proj.invite(tx, entry.Address, end, entry.EndUnixNanos != 0))
			res.Invited++
			continue
		}
		found, err := findPrincipals(tx, []string{entry.Principal})
		if err != nil {
			return nil, err
		}
		principal := found[0]
		switch {
		case !isMember(tx, principal, p):
			if err := acl.CheckOwnGrantEnd(tx, principal, command.Admin, p, end); err != nil {
				return nil, err
			}
			if err := proj.join(tx, principal, end); err != nil {
				return nil, fault.KindOf(err).New("cannot add %s: %v", principal, err).With("path", string(principal))
			}
			if !slices.Contains(ends, end) {
				ends = append(ends, end)
			}
			added[end] = append(added[end], principal)
			res.Added++
		case extend(tx, principal, p, entry.EndUnixNanos):
			if err := acl.CheckOwnGrantEnd(tx, principal, command.Admin, p, end); err != nil {
				return nil, err
			}
			res.Extended++
		default:
			res.Unchanged++
		}
	}
	if res.Added+res.Invited > 0 {
		res.LimitedToUnixNanos = limit.applied
	}
	if res.Invited > 0 {
		if err := checkInvitationRoom(tx, p); err != nil {
			return nil, err
		}
		if err := chargeDailyLimits(tx, invited); err != nil {
			return nil, err
		}
		res.NotMailed = !notify.Mails(tx, notify.MemberInvited)
	}
	projects.Put(tx.Tx, proj)
	if !req.Quiet {
		for _, end := range ends {
			proj.notifyAdded(tx, added[end], end)
		}
	}
	return res, nil
}

// extend moves the end of a membership to a later time, and reports whether it did. It never shortens a membership,
// gives an end to a permanent one, or extends that of a manager or deputy. So it is safe to add a class again.
func extend(tx *command.Tx, principal, p path.Path, end int64) bool {
	m := membershipOf(tx, principal, p)
	if m.end == 0 || end <= m.end || m.isLeader(tx) {
		return false
	}
	m.rememberGiven(tx)
	m.end, m.through = end, selfGrantedThrough(tx, principal, p)
	m.store(tx)
	return true
}

// noteAddMembers leaves the addresses out, because all members may read the project's audit lines.
func noteAddMembers(req *pb.AddMembersRequest) *command.Note {
	n := newNote("add or invite "+strconv.Itoa(len(req.Members))+" people to "+req.Project, req.Project)
	var added []string
	for _, entry := range req.Members {
		if principal, err := path.Parse(entry.GetPrincipal()); err == nil {
			n.Accounts = append(n.Accounts, principal)
			added = append(added, string(principal))
		}
	}
	n.Details = strings.Join(added, ", ")
	return n
}
