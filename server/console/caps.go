package console

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file says whom a spending cap affects. All caps of a project count from the same day, and a cap also stops its
// member in the subprojects that have no caps.

// cappedMembers returns the members of a project that have a limit, those with nothing left first. The response has what
// all caps share.
func (v *visit) cappedMembers(project string) (_ []*pb.MemberCap, shared *pb.MemberCapsResponse, _ error) {
	all, err := fetchAll("members", func(cursor string, limit uint32) (_ []*pb.MemberCap, _ string, err error) {
		shared, err = v.usage.MemberCaps(v.Context(), &pb.MemberCapsRequest{Project: project, Cursor: cursor, Limit: limit})
		return shared.GetMembers(), shared.GetCursor(), err
	})
	var usedUp, others []*pb.MemberCap
	for _, member := range all {
		switch {
		case member.Cap == "unlimited":
		case isZero(member.Left):
			usedUp = append(usedUp, member)
		default:
			others = append(others, member)
		}
	}
	return append(usedUp, others...), shared, err
}

// sayCapUse lists the first few members with what counts against their caps.
func (v *visit) sayCapUse(members []*pb.MemberCap) string {
	var said []string
	for _, member := range members[:min(len(members), confirmedPrincipals)] {
		use := fmt.Sprintf("%s has used %s of %s", v.nameOf(member.Member), money(member.Used, ""), money(member.Cap, member.Asset))
		if isZero(member.Left) {
			use += ", and has nothing left"
		}
		said = append(said, use)
	}
	if rest := len(members) - len(said); rest > 0 {
		said = append(said, othersText(uint32(rest), true))
	}
	return strings.Join(said, "; ")
}

// capConsequences warns that the first day in the form of one member is also that of the others.
func capConsequences(v *visit, m proto.Message) ([]string, error) {
	req := m.(*pb.SetMemberCapRequest)
	if req.Member == "" || req.StartUnixNanos == 0 {
		return nil, nil
	}
	capped, shared, err := v.cappedMembers(req.Project)
	others := slices.DeleteFunc(capped, func(c *pb.MemberCap) bool { return c.Member == req.Member })
	if err != nil || len(others) == 0 || req.StartUnixNanos == shared.StartUnixNanos {
		return nil, err
	}
	effect := "Their counted use can rise, and stop their new jobs."
	if req.StartUnixNanos > shared.StartUnixNanos {
		effect = "What they use before that day no longer counts."
	}
	return []string{
		fmt.Sprintf("The first day is the same for all caps of the project. The other members' use will also count from %s instead of %s. %s",
			day(req.StartUnixNanos), day(shared.StartUnixNanos), effect),
		"So far, " + v.sayCapUse(others) + ".",
	}, nil
}

func capAnswer(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.SetMemberCapResponse)
	member := cmp.Or(v.nameOf(vs["member"]), "each member")
	done = "Set the cap of " + member + " to " + money(res.Amount, res.Asset) + ", for usage from " + day(res.StartUnixNanos) + "."
	if vs["member"] == "" {
		done += " It applies to all present and future members, except the manager, deputies and those with a cap of their own."
	}
	earlier, err := time.Parse(time.DateOnly, v.PostFormValue(wasPrefix+"start"))
	if err != nil || !v.edited("start") {
		return done, nil
	}
	moved := "all caps of the project now count from " + day(res.StartUnixNanos) + " instead of " + earlier.Format(dayLayout)
	capped, shared, err := v.cappedMembers(vs["project"])
	switch {
	case err != nil || len(capped) == 0: // the cap is set in any case
	case shared.Counting:
		moved += ". The usage is still being counted: see Spending caps in a few minutes"
	default:
		moved += ": " + v.sayCapUse(capped)
	}
	return done, []string{moved}
}

// addCap adds the user's own cap, or an alert if a cap in a project above keeps the user from spending here.
func (s *standing) addCap(v *visit) error {
	if v.Me.Operator {
		return nil
	}
	caps, err := v.ownCap(s.Path)
	switch {
	case caps == nil:
		return err
	case len(caps.Members) == 0:
		return s.addParentCap(v)
	case caps.Members[0].Cap != "unlimited":
		s.Cap, s.CapsStart = caps.Members[0], caps.StartUnixNanos
	}
	return nil
}

// ownCap returns nil if the user is not a member of a project, and a response without members if that has no caps.
func (v *visit) ownCap(project string) (*pb.MemberCapsResponse, error) {
	res, err := v.usage.MemberCaps(v.Context(), &pb.MemberCapsRequest{Project: project, Member: v.Me.Principal})
	if isHidden(err) || isInvalid(err) || fault.KindOf(err) == fault.Conflict {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return res, nil
}

// addParentCap is for a project without caps. As in the API, the nearest project above decides whose caps apply to the
// user and to the shared funds.
func (s *standing) addParentCap(v *visit) error {
	owner, assets := s.nearestFunds()
	if owner == "" {
		return nil
	}
	for parent := path.Dir(s.Path); isAtOrBelow(parent, owner); parent = path.Dir(parent) {
		caps, err := v.ownCap(parent)
		if err != nil {
			return err
		}
		if len(caps.GetMembers()) == 0 || !slices.Contains(assets, caps.Asset) || caps.StartUnixNanos > time.Now().UnixNano() {
			continue
		}
		if caps.Members[0].Cap != "unlimited" {
			s.alert("You cannot spend these funds here yet. You have a cap in %s, so this subproject needs a cap too: ask its manager to set one.",
				sayProject(v, nil, parent))
		}
		return nil
	}
	return nil
}

// nearestFunds returns the nearest project, this one or one above, that has funds in force, and their assets.
func (s *standing) nearestFunds() (owner string, assets []string) {
	assetsOf := make(map[string][]string)
	for _, a := range s.Current {
		if a.State == "active" {
			assetsOf[a.Project] = append(assetsOf[a.Project], a.Asset)
		}
	}
	for _, payer := range s.Payers {
		if !payer.IsFuture() {
			assetsOf[payer.Project] = append(assetsOf[payer.Project], payer.Asset)
		}
	}
	for project := range assetsOf {
		if len(project) > len(owner) {
			owner = project
		}
	}
	return owner, assetsOf[owner]
}
