package history_test

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// roster has the id of the user at each path.
type roster map[string]uint64

func (m *model) roster() roster {
	users := make(roster)
	m.View(func(v *command.ReadView) {
		for n := range tree.Subtree(v, tree.Users, "") {
			if identity.IsPrincipal(n) {
				users[string(n.Path)] = n.NodeID
			}
		}
	})
	return users
}

func (r roster) pathOf(id uint64) string {
	for p, nodeID := range r {
		if nodeID == id {
			return p
		}
	}
	return ""
}

// author returns an operator who has the path of a random user.
func (m *model) author() *fsmtest.Client {
	return m.As(command.Caller{Principal: path.Path(m.user()), Operator: true, Method: command.ByCertificate, Issued: m.Position().Time})
}

// checkShown compares a path of the past and its remark with the person whom they must show.
func (m *model) checkShown(id uint64, then, now string) {
	today := m.today.pathOf(id)
	switch {
	case today == then && now == "":
	case today == "" && strings.HasSuffix(now, " (removed)"):
	case today == "" || now != today:
		m.t.Fatalf("%s is shown as %q, and is %q today", then, now, today)
	}
}

// checkPerson asks about the path of an observation. The answer must be about its present holder, or say
// that it is not.
func (m *model) checkPerson(o observation) {
	q := o.question
	req := &pb.PastCheckRequest{Principal: q.Principal, Operation: q.Operation, Path: q.Path, Period: at(o.time)}
	then := o.users.pathOf(m.today[q.Principal])
	if then == "" {
		then = q.Principal
	}
	res, err := fsmtest.Ask(m.Operator, history.Check, req)
	if got, want := verdictOf(res.GetAllowed(), res.GetVisible(), err), o.verdicts[then]; got != want {
		m.t.Fatalf("check %v, then %s: got %s (%v), want %s", req, then, got, err, want)
	}
	if o.users[then] == 0 {
		return
	}
	m.checkShown(o.users[then], q.Principal, strings.Join(res.PrincipalsNow, " "))
	for _, row := range mustAsk(m.t, m.Operator, history.Roles, &pb.PastRolesRequest{Principal: q.Principal, Period: at(o.time)}).Roles {
		if row.Holder.Principal != then {
			m.t.Fatalf("the roles of %s, then %s, include %v", q.Principal, then, row)
		}
		m.checkAuthor(row.Grant.Granted)
	}
}

// checkAuthor requires that the same person had the author's path before and after the log entry.
func (m *model) checkAuthor(origin *pb.ChangeOrigin) {
	i := slices.IndexFunc(m.seen, func(o observation) bool { return o.time == origin.UnixNanos })
	if i < 1 {
		return
	}
	if id := m.seen[i-1].users[origin.By]; id != 0 && id == m.seen[i].users[origin.By] {
		m.checkShown(id, origin.By, origin.ByNow)
		m.authorsChecked++
	}
}
