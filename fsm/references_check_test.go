package fsm_test

import (
	"fmt"
	"regexp"
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

// This file has the checks of TestReferences.

func (s *site) check() {
	for _, check := range []func(){s.checkRoles, s.checkSources, s.checkProjects, s.checkJobs, s.checkRequests, s.checkCertificates, s.checkClaims, s.checkBills, s.checkAudit} {
		check()
	}
}

func (s *site) violated(format string, args ...any) {
	if s.violation == "" {
		s.violation = fmt.Sprintf(format, args...)
	}
}

// same compares two sets.
func (s *site) same(what string, got, want []string) {
	slices.Sort(got)
	slices.Sort(want)
	if got, want = slices.Compact(got), slices.Compact(want); !slices.Equal(got, want) {
		s.violated("%s: got %q, want %q", what, got, want)
	}
}

func siteAsk[Req, Res proto.Message](s *site, c *fsmtest.Client, q command.Query[Req, Res], req Req) Res {
	res, err := fsmtest.Ask(c, q, req)
	if err != nil {
		s.violated("%s %v: %v", q.Name, req, err)
	}
	return res
}

func mapped[T any](all []T, text func(T) string) (texts []string) {
	for _, one := range all {
		texts = append(texts, text(one))
	}
	return texts
}

func idsWhere(all []*siteRecord, keep func(*siteRecord) bool) (ids []string) {
	for _, r := range all {
		if keep(r) {
			ids = append(ids, r.id)
		}
	}
	return ids
}

func (r *siteRecord) dangles() bool {
	return r.user.isRemoved() || r.project.isRemoved() || r.resource.isRemoved() || r.account.isRemoved()
}

// manages reports whether the user manages the project or one above it that still exists.
func (n *siteNode) manages(p *siteNode) bool {
	return p != nil && (!p.removed && p.owner == n || n.manages(p.parent))
}

func (s *site) checkRoles() {
	for _, user := range s.users() {
		var got, want []string
		for _, n := range user.roles {
			switch isProject := path.Path(n.path).Under("/project"); {
			case !isProject && n.removed:
				s.violated("%s was removed while %s had it", n.path, user.path)
			case !isProject:
				want = append(want, n.path)
			case !n.removed:
				want = append(want, "/role/in"+n.path[len("/project"):]+"/+member")
			}
		}
		for _, p := range s.below("/project") {
			if folder := "/role/in" + p.path[len("/project"):]; p.owner == user {
				want = append(want, folder+"/+manager", folder+"/+member")
			}
		}
		s.View(func(v *command.ReadView) {
			got = mapped(identity.Applied(v, path.Path(user.path)), func(a identity.AppliedRole) string { return string(a.Role) })
		})
		s.same("roles of "+user.path, got, want)
	}
}

func (s *site) checkProjects() {
	for _, p := range s.below("/project") {
		if p.owner.removed {
			s.violated("the manager of %s was removed", p.path)
		}
		var got, want []string
		for _, payer := range siteAsk(s, s.Operator, project.Payers, &pb.PayersRequest{Project: p.path}).GetPayers() {
			if payer.Project == p.path {
				got = append(got, payer.Resources...)
			}
		}
		if p.paysFor != nil && !p.paysFor.removed {
			want = []string{p.paysFor.path}
		}
		s.same("resources that "+p.path+" pays for", got, want)
		s.View(func(v *command.ReadView) {
			budget := &project.Payer{MonthlyBudget: money.Amount{Lo: 1}}
			if p.paysFor == nil && billing.Left(v, path.Path(p.path), budget, v.Time).IsZero() {
				s.violated("%s never had a payer, and has spent some of its budget", p.path)
			}
		})
	}
}

func (s *site) checkJobs() {
	list := func(c *fsmtest.Client, req *pb.JobsRequest) []string {
		return mapped(siteAsk(s, c, job.List, req).GetJobs(), (*pb.JobDescription).GetId)
	}
	for _, q := range s.below("/queue") {
		if q.resource.isRemoved() {
			s.violated("the resource of %s was removed", q.path)
		}
	}
	for _, j := range s.jobs {
		switch shown := siteAsk(s, s.Operator, job.Show, &pb.ShowJobRequest{Id: j.id}); {
		case j.dangles() && shown.GetState() != "ended":
			s.violated("job %s is %s, and refers to something that was removed", j.id, shown.GetState())
		case !j.user.removed && shown.GetSubmitter() != j.user.path:
			s.violated("job %s is of %s, want %s", j.id, shown.GetSubmitter(), j.user.path)
		case shown.GetState() == "ready":
			if why := siteAsk(s, s.Operator, job.Why, &pb.WhyJobRequest{Id: j.id}); why.GetReason() != "workers" {
				s.violated("job %s cannot start: %s", j.id, why.GetText())
			}
		}
	}
	for _, p := range s.below("/project") {
		s.same("jobs of "+p.path, list(s.Operator, &pb.JobsRequest{Project: p.path}), idsWhere(s.jobs, func(j *siteRecord) bool { return j.project == p }))
	}
	for _, a := range s.below("/account") {
		s.same("jobs of "+a.path, list(s.Operator, &pb.JobsRequest{Payer: a.path}), idsWhere(s.jobs, func(j *siteRecord) bool { return j.account == a }))
	}
	for _, user := range s.users() {
		own := idsWhere(s.jobs, func(j *siteRecord) bool { return j.user == user })
		s.same("jobs of "+user.path, list(s.as(user), &pb.JobsRequest{}), own)
		s.same("tagged jobs of "+user.path, list(s.as(user), &pb.JobsRequest{Tag: "k=v"}), own)
		var seen []string
		for _, q := range s.below("/queue") {
			seen = append(seen, list(s.as(user), &pb.JobsRequest{Queue: q.path})...)
		}
		s.same("jobs that "+user.path+" sees", seen, idsWhere(s.jobs, func(j *siteRecord) bool {
			return j.user == user || !j.project.removed && user.manages(j.project)
		}))
	}
}

func (s *site) checkRequests() {
	list := func(c *fsmtest.Client, mine bool) (ids []string) {
		for _, r := range siteAsk(s, c, request.Requests, &pb.RequestsRequest{Mine: mine}).GetRequests() {
			if mine || r.State == "open" {
				ids = append(ids, r.Id)
			}
		}
		return ids
	}
	s.same("open requests", list(s.Operator, false), idsWhere(s.requests, func(r *siteRecord) bool { return !r.dangles() }))
	for _, user := range s.users() {
		s.same("requests of "+user.path, list(s.as(user), true), idsWhere(s.requests, func(r *siteRecord) bool { return r.user == user }))
	}
}

func (s *site) checkCertificates() {
	s.View(func(v *command.ReadView) {
		for _, c := range s.certificates {
			if _, valid := project.CertificateNamed(v, c.id); valid != (!c.dangles() && !c.renamed) {
				s.violated("certificate %s of %s in %s: valid is %v", c.id, c.user.path, c.project.path, valid)
			}
		}
	})
}

func (s *site) checkClaims() {
	var want, got []string
	for _, c := range s.claims {
		if c.project.removed || c.resource.removed {
			s.violated("claim %s has lost its project or resource", c.id)
		}
		for _, shown := range siteAsk(s, s.Operator, claim.Claims, &pb.ClaimsRequest{Id: c.id}).GetClaims() {
			if !c.user.removed && shown.Principal != c.user.path {
				s.violated("claim %s is of %s, want %s", c.id, shown.Principal, c.user.path)
			}
		}
	}
	for _, q := range s.quotas {
		if !q.dangles() {
			want = append(want, q.project.path+q.resource.path+q.user.path)
		}
	}
	for _, p := range s.below("/project") {
		for _, l := range siteAsk(s, s.Operator, claim.Limits, &pb.LimitsRequest{Project: p.path}).GetLimits() {
			got = append(got, mapped(l.Principals, func(of *pb.PrincipalLimit) string { return l.Project + l.Resource + of.Principal })...)
		}
	}
	s.same("quotas", got, want)
}

// listBills returns all bills by their plan.
func (s *site) listBills() map[string]*pb.UsageBill {
	shown := make(map[string]*pb.UsageBill)
	for req := (&pb.UsageBillsRequest{Limit: 7}); ; {
		res := siteAsk(s, s.Operator, billing.Bills, req)
		for _, b := range res.GetBills() {
			if shown[b.Plan] != nil {
				s.violated("bill %s is listed twice", b.Plan)
			}
			shown[b.Plan] = b
		}
		if req.Cursor = res.GetCursor(); req.Cursor == "" {
			return shown
		}
	}
}

func (s *site) checkBills() {
	shown := s.listBills()
	for _, b := range s.bills {
		switch is := shown[b.id]; {
		case is.GetAmount() != "1.00":
			s.violated("bill %s of %s is listed as %v", b.id, b.project.path, is)
		case !b.dangles():
		case b.running:
			s.violated("the machine of bill %s has lost its project or resource", b.id)
		case b.payable != (is.Paid == "1.00"), is.Due != "0.00":
			s.violated("bill %s has lost its project or resource, and is %v", b.id, is)
		}
	}
	for _, user := range s.users() {
		var seen []string
		for _, p := range []string{"/project/a", "/project/b"} {
			res, _ := fsmtest.Ask(s.as(user), billing.Bills, &pb.UsageBillsRequest{Project: p}) // refused if there are none to see
			seen = append(seen, mapped(res.GetBills(), (*pb.UsageBill).GetPlan)...)
		}
		reads := func(b *siteRecord) bool {
			return user.manages(b.project) || !b.project.removed && slices.Contains(user.roles, b.project)
		}
		s.same("bills that "+user.path+" sees", seen, idsWhere(s.bills, reads))
		for _, r := range s.below("/resource") {
			res, _ := fsmtest.Ask(s.as(user), billing.Report, &pb.UsageReportRequest{Resource: r.path, By: []string{"plan"}})
			s.same("usage that "+user.path+" sees", mapped(res.GetRows(), (*pb.UsageRow).GetPlan),
				idsWhere(s.bills, func(b *siteRecord) bool { return b.resource == r && reads(b) }))
		}
	}
}

var auditMark = regexp.MustCompile(`/data/id\d+`)

func (s *site) checkAudit() {
	for _, user := range s.users() {
		var got []string
		for _, l := range siteAsk(s, s.as(user), ledger.Audit, &pb.AuditRequest{Principal: user.path, All: true}).GetLines() {
			got = append(got, auditMark.FindAllString(l.What, -1)...)
		}
		s.same("audit lines of "+user.path, got, slices.Clone(user.marks))
	}
	for _, n := range append(s.below("/project"), s.below("/account")...) {
		if n.owner.removed || n.owner.manages(n.parent) {
			continue
		}
		for _, l := range siteAsk(s, s.as(n.owner), ledger.Audit, &pb.AuditRequest{Account: n.path, All: true}).GetLines() {
			if l.Index < n.created && l.Principal == "/user/operator" {
				s.violated("%s sees an audit line of an earlier %s: %v", n.owner.path, n.path, l)
			}
		}
	}
}
