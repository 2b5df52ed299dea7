package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

// This file works out a project's financial state. An allocation is money that is granted to the project for a period.
// A payer is a list of accounts that pays for whatever the allocations do not cover. An allowance is the money that is
// reserved for a project's jobs on one Slurm cluster.

// standing is what a project has left and what it owes, as far as the user may see it.
type standing struct {
	*pb.ProjectDescription
	// Manages reports that the user has Admin on the project.
	Manages bool
	// Current are the allocations that have not ended, and Past the others, newest first.
	Current, Past []allocationView
	Payers        []payerView
	// StoppedAccounts are the frozen and closed accounts of Payers.
	StoppedAccounts accountStates
	// Alerts are sentences about what stops jobs now, and Notes about what soon may.
	Alerts, Notes []string
	// Slurm has the project's account on each cluster.
	Slurm []slurmAccount
	// Cap is the user's own spending limit in the project, or nil.
	Cap *pb.MemberCap
	// CapsStart is the time from which usage counts against the caps.
	CapsStart int64

	// UnfundedJobs counts the Slurm jobs that wait for funds.
	UnfundedJobs uint64
}

// slurmAccount is the name for sbatch on a resource.
type slurmAccount struct{ Resource, Name string }

// allocationView is an allocation in a user's words.
type allocationView struct {
	*pb.ProjectAllocation
	// Total includes what was carried over from earlier allocations.
	Total string
	// Status is its state, or "used up".
	Status string
	// Forecast says when an active allocation runs out.
	Forecast string
	Renewed  bool
	Curve    *curve
	// PaysDebts reports that the allocation has money left for a debt that it does not pay automatically.
	PaysDebts bool
}

// Note is the description, without the mark by which "project import" recognizes the allocation.
func (a allocationView) Note() string { return billing.TextOf(a.ProjectAllocation) }

// NeverBegan reports whether the allocation was cancelled before its first day.
func (a allocationView) NeverBegan() bool { return a.EndUnixNanos <= a.StartUnixNanos }

// Renewable reports whether the allocation has no renewal yet, not even a renewal that starts after a gap.
func (a allocationView) Renewable() bool { return a.RenewedBy == "" && a.Renew == "" }

func (v *visit) standingOf(p *pb.ProjectDescription) (s standing, err error) {
	s.ProjectDescription = p
	if s.Manages, err = v.can("Admin", p.Path); err != nil {
		return s, err
	}
	granted, err := fetchAll("allocations", v.allocationsIn(&pb.ListAllocationsRequest{Project: p.Path, ByMonth: true}))
	if isHidden(err) { // the user may only View the project
		return s, nil
	}
	if err != nil {
		return s, err
	}
	payers, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: p.Path})
	if err != nil && !isHidden(err) {
		return s, err
	}
	for _, payer := range payers.GetPayers() {
		s.Payers = append(s.Payers, payerView{payer})
	}
	if s.StoppedAccounts, err = v.stoppedAccountsOf(payers.GetPayers()); err != nil {
		return s, err
	}
	bills, err := v.overdueBills(p.Path)
	if err != nil {
		return s, err
	}
	s.assess(granted, bills, time.Now())
	if s.Archived() {
		return s, nil
	}
	if err := s.addSlurm(v); err != nil && !isHidden(err) {
		return s, err
	}
	return s, s.addCap(v)
}

// overdueBills returns the bills that a project, or any project, cannot pay.
func (v *visit) overdueBills(project string) ([]*pb.UsageBill, error) {
	req := &pb.UsageBillsRequest{Project: project, Overdue: true}
	fetch := func(cursor string, limit uint32) ([]*pb.UsageBill, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.usage.Bills(v.Context(), req)
		return res.GetBills(), res.GetCursor(), err
	}
	bills, err := fetchAll("unpaid bills", fetch)
	if isHidden(err) {
		return nil, nil
	}
	return bills, err
}

// dueByAsset adds up what is due of some bills.
func dueByAsset(bills []*pb.UsageBill) map[string]*total {
	sums := make(map[string]*total)
	for _, b := range bills {
		if sums[b.Asset] == nil {
			sums[b.Asset] = &total{}
		}
		sums[b.Asset].add(b.Due)
	}
	return sums
}

// assess divides the allocations into Current and Past, and writes the alerts and notes.
func (s *standing) assess(granted []*pb.ProjectAllocation, overdue []*pb.UsageBill, now time.Time) {
	for _, a := range granted {
		view := viewAllocation(a, now)
		view.PaysDebts = !isZero(a.Left) && billing.PayableDebt(overdue, a.Asset, a.Resources) != ""
		if a.State == "ended" || a.State == "cancelled" {
			s.Past = slices.Insert(s.Past, 0, view)
		} else {
			s.Current = append(s.Current, view)
		}
	}
	debts := dueByAsset(overdue)
	for _, asset := range slices.Sorted(maps.Keys(debts)) {
		s.alert("This project owes %s for usage that its funds could not pay.", money(debts[asset].String(), asset))
	}
	if s.Archived() { // it needs no funds for new work
		return
	}
	s.alertOfStoppedPayers()
	hasPayer := slices.ContainsFunc(s.Payers, func(p payerView) bool { return p.FromUnixNanos <= now.UnixNano() })
	funds := fundingsOf(s.ProjectDescription, granted, isInForce, now)
	for _, f := range funds {
		s.assessFunding(f, hasPayer)
	}
	switch {
	// The project has funds, so there is nothing to report.
	case funds[0].Asset != "" || hasPayer:
	case s.IsSubproject(): // the project above may pay
	case len(s.Current) > 0:
		s.Notes = append(s.Notes, "The next allocation begins on "+day(s.Current[0].StartUnixNanos)+". Until then, the project has no funds.")
	case s.lastEnd() != 0:
		s.alert("The project has no active allocation: the last one ended on %s.", lastDay(min(s.lastEnd(), now.UnixNano())))
	}
}

// Archived reports whether the project, or one above it, is archived.
func (s standing) Archived() bool { return s.ArchivedUnixNanos != 0 }

// IsSubproject reports whether the project has a parent project, whose funds the members may not be able to see.
func (s standing) IsSubproject() bool { return isSubproject(s.Path) }

func isSubproject(project string) bool { return strings.Count(project, "/") > 2 }

// lastEnd returns 0 if no past allocation has ever been in force.
func (s *standing) lastEnd() (end int64) {
	for _, a := range s.Past {
		if !a.NeverBegan() {
			end = max(end, a.EndUnixNanos)
		}
	}
	return end
}

func (s *standing) assessFunding(f *funding, hasPayer bool) {
	switch {
	case f.Frozen:
		s.alert("An allocation in %s is frozen, and cannot pay for anything. Ask an administrator why.", f.Asset)
	case f.UsedUp && hasPayer:
		s.Notes = append(s.Notes, "The allocation in "+f.Asset+f.UsedUpFor+" is used up. The project's budget pays for further use, as far as it covers it.")
	case f.UsedUp:
		s.alert("The allocation in %s is used up. New jobs cannot be paid from it until the project gets more.", f.Asset+f.UsedUpFor)
	case f.RunsOut != 0:
		s.Notes = append(s.Notes, "At the current rate, the allocated funds in "+f.Asset+" run out on "+day(f.RunsOut)+", before they end.")
	}
	if !f.Soon {
		return
	}
	sequel := "has not been renewed."
	if start := s.lateRenewalStart(f.Asset, f.Lapses); start != 0 {
		sequel = "its renewal only begins on " + day(start) + "."
	}
	s.Notes = append(s.Notes, "An allocation in "+f.Asset+" ends on "+lastDay(f.Lapses)+", and "+sequel)
}

func (s *standing) alert(format string, args ...any) {
	s.Alerts = append(s.Alerts, fmt.Sprintf(format, args...))
}

func viewAllocation(a *pb.ProjectAllocation, now time.Time) allocationView {
	outlook := billing.StandingOf(a)
	view := allocationView{ProjectAllocation: a, Total: outlook.Total, Status: a.State, Renewed: outlook.Renewed}
	if a.State != "active" {
		return view
	}
	switch {
	case isUsedUp(a):
		view.Status, view.Forecast = "used up", "already used up"
	case outlook.RunsOutUnixNanos != 0:
		view.Forecast = day(outlook.RunsOutUnixNanos)
	case isZero(a.Left):
		view.Forecast = "the rest is reserved"
	case a.RunsOutUnixNanos == 0:
		view.Forecast = "no recent use"
	default:
		view.Forecast = "not at the current rate"
	}
	view.Curve = newCurve(view, now)
	return view
}

// addSlurm finds the project's Slurm accounts, and counts its jobs that wait for funds. The project may have its own
// allowance, or appear as a subproject in the allowance of another project.
func (s *standing) addSlurm(v *visit) error {
	allowances, err := fetchAll("allowances", v.allowancesOf(s.Path))
	for _, a := range allowances {
		name := ""
		if a.Project == s.Path {
			name, s.UnfundedJobs = a.Account, s.UnfundedJobs+a.WaitingJobs
		}
		for _, job := range a.Jobs {
			if a.Project != s.Path && job.Project == s.Path {
				s.UnfundedJobs++
			}
		}
		for _, sub := range a.Subprojects {
			if sub.Project == s.Path {
				name = sub.Account
			}
		}
		if name != "" {
			s.Slurm = append(s.Slurm, slurmAccount{a.Resource, name})
		}
	}
	return err
}

// since returns the start of the month in which the earliest current allocation began, or of this month if there is
// none. It goes back at most maxPersonMonths.
func (s *standing) since(now time.Time) time.Time {
	first := now
	for _, a := range s.Current {
		if start := time.Unix(0, a.StartUnixNanos); start.Before(first) {
			first = start
		}
	}
	if earliest := monthStart(now).AddDate(0, 1-maxPersonMonths, 0); first.Before(earliest) {
		return earliest
	}
	return monthStart(first)
}

// charges returns a project's charges from a month until now.
func (v *visit) charges(project string, first, now time.Time) (*pb.UsageStatementResponse, error) {
	return statement.FetchCharges(v.Context(), v.usage, project, first, now)
}
