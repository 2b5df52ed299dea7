package connector

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/unixname"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A name of digits alone would be taken for a user id.
var validUser = argtype.LazyRegexp(`^[0-9]*[A-Za-z_][A-Za-z0-9_.@-]*$`)

// member is a member of a project who has a Unix name.
type member struct {
	*pb.RosterMember
	name string
}

// unixNames assigns a Unix name to members without one: the last part of their path. It skips guests, and names
// that could mean another principal.
type unixNames struct {
	unixname.Index
}

// readUnixNames lists the principals of --users, unless all members have a name.
func (r *round) readUnixNames(ctx context.Context, roster []*pb.RosterProject) (*unixNames, error) {
	names := &unixNames{}
	if _, err := r.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: r.Users}); errors.Is(err, fault.NotFound) && r.Users != "/user" {
		return nil, fault.NotFound.New("--users %s: directory not found, so no project would have any members", r.Users)
	}
	unnamed := make(map[string]bool)
	for _, p := range roster {
		for _, m := range r.membersOf(p) {
			if m.UnixName == "" {
				unnamed[m.Principal] = true
			}
		}
	}
	if len(unnamed) == 0 {
		return names, nil
	}
	req := &pb.UnixNamesRequest{Resource: r.Resource, Directory: r.Users, Limit: 1000}
	for page, err := range client.Pages(ctx, r.client.Usage.UnixNames, req) {
		if err != nil {
			return nil, err
		}
		for _, principal := range page.Principals {
			names.Add(principal.Principal, principal.UnixName)
		}
	}
	return names, nil
}

// rivalOf returns another principal who has, or else could get, the Unix name that this principal would get from its
// path. For example, /user/a/ada and /user/b/ada are rivals for "ada". It returns "" if there is no rival.
func (n *unixNames) rivalOf(principal string) string {
	for _, other := range n.Candidates(path.Base(principal)) {
		if other != principal {
			return other
		}
	}
	return ""
}

// membersOf returns the members of a project that are below --users.
func (r *round) membersOf(p *pb.RosterProject) (members []*pb.RosterMember) {
	details := make(map[string]*pb.RosterMember, len(p.Details))
	for _, m := range p.Details {
		details[m.Principal] = m
	}
	for _, principal := range p.Members {
		switch {
		case !strings.HasPrefix(principal, r.Users+"/"):
		case details[principal] != nil:
			members = append(members, details[principal])
		default:
			members = append(members, &pb.RosterMember{Principal: principal})
		}
	}
	return members
}

// pinNames stores the unambiguous names of members, so that a rename or a later namesake changes nothing.
func (r *round) pinNames(ctx context.Context, roster []*pb.RosterProject) error {
	candidates := make(map[string]bool)
	for _, p := range roster {
		for _, m := range r.membersOf(p) {
			if m.UnixName != "" || unixname.IsGuest(m.Principal) {
				continue
			}
			if validUser().MatchString(path.Base(m.Principal)) && r.names.rivalOf(m.Principal) == "" {
				candidates[m.Principal] = true
			}
		}
	}
	for batch := range slices.Chunk(slices.Sorted(maps.Keys(candidates)), batchSize) {
		res, err := r.client.Usage.PinUnixNames(ctx, &pb.PinUnixNamesRequest{Resource: r.Resource, Principals: batch})
		if err != nil {
			return err
		}
		for i, refusal := range res.Refusals {
			if refusal != "" { // the name is that of a principal outside --users
				r.names.Add("another principal", path.Base(batch[i]))
			}
		}
	}
	return nil
}

// findMembers gives each enforced project its Unix users.
func (r *round) findMembers() {
	for _, p := range r.layout.projects {
		// A project whose members are all kept off the cluster needs attention only if it has funds for it.
		isWithheld := p.Barred != "" && len(p.Members) == 0
		needsAttention := isWithheld && p.Payer == p.Path || !isWithheld && p.enforced
		if p.Barred != "" && !p.Archived && needsAttention {
			r.layout.problem("%s must not use this cluster: %s", p.Path, p.Barred)
		}
		if !p.enforced {
			continue
		}
		p.members, p.undecided = make(map[string]member), make(map[string]bool)
		if p.Archived || p.Barred != "" {
			continue
		}
		for _, m := range r.membersOf(p.RosterProject) {
			if name := r.nameOf(p, m); name != "" {
				p.members[strings.ToLower(name)] = member{m, name}
			}
		}
	}
}

// nameOf returns the Unix name of a member. If there is none, and the path cannot provide one, it records a problem and
// returns "".
func (r *round) nameOf(p *project, m *pb.RosterMember) string {
	if m.UnixName != "" {
		return m.UnixName
	}
	name, rival := path.Base(m.Principal), r.names.rivalOf(m.Principal)
	remedy := "acquired identity set-unix-name " + m.Principal + " NAME"
	switch {
	case unixname.IsGuest(m.Principal):
		r.layout.problem("%s is not added to Slurm, because guests can choose their own login: run %s", m.Principal, remedy)
	case !validUser().MatchString(name):
		r.layout.problem("%s is not added to Slurm, because %q cannot be a Unix name: run %s", m.Principal, name, remedy)
	case rival == "":
		return name
	case r.names.HasName(rival):
		r.layout.problem("%s is not added to Slurm, because the Unix user %s is %s: run %s", m.Principal, name, rival, remedy)
	default:
		p.undecided[strings.ToLower(name)] = true
		r.layout.problem("%s is not added to Slurm, because the Unix user %s could also be %s: run %s", m.Principal, name, rival, remedy)
	}
	return ""
}

// knownUsers returns the names that the host's user database has.
func knownUsers(ctx context.Context, names []string) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	known := make(map[string]bool)
	for batch := range slices.Chunk(names, 1000) {
		output, err := exec.CommandContext(ctx, "getent", append([]string{"passwd"}, batch...)...).Output()
		if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 2) { // 2: some are unknown
			return nil, fmt.Errorf("getent passwd: %w", err)
		}
		for line := range strings.Lines(string(output)) {
			name, _, _ := strings.Cut(line, ":")
			known[name] = true
		}
	}
	return known, nil
}
