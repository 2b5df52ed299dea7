package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/provision"
)

// This file connects payers with the state of their accounts. An account is stopped if it is frozen or closed.

// The API lists payers only by project, and has no filter for stopped accounts, so these searches are limited.
const maxProjectsSearchedForPayers, maxAccountFetches = 2000, 20

// maxListedFacts is how many projects, allocations or credits a form names.
const maxListedFacts = 20

// accountStates has the state of each stopped account.
type accountStates map[string]string

// stoppedAccountsOf looks up the accounts of some payers. It leaves out those that the user may not read.
func (v *visit) stoppedAccountsOf(payers []*pb.Payer) (accountStates, error) {
	var paths []string
	for _, payer := range payers {
		paths = append(paths, payer.Accounts...)
	}
	slices.Sort(paths)
	stopped := accountStates{}
	for _, path := range slices.Compact(paths) {
		if isHiddenName(path) {
			continue
		}
		account, err := v.ledger.Account(v.Context(), &pb.AccountRequest{Path: path})
		if isHidden(err) || isInvalid(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if account.State != "open" {
			stopped[path] = account.State
		}
	}
	return stopped, nil
}

// blocking returns the state that keeps a current payer from paying in full, or "". Accounts that pay in turn stand in
// for each other, and accounts that share the costs do not.
func (s accountStates) blocking(payer *pb.Payer) (state string) {
	if (payerView{payer}).IsFuture() {
		return ""
	}
	for _, account := range payer.Accounts {
		if s[account] == "" && len(payer.Shares) == 0 {
			return ""
		}
		state = cmp.Or(state, s[account])
	}
	return state
}

// ownPayersOf returns the current and future payers that are set on some projects, and whether it has examined them all.
func (v *visit) ownPayersOf(projects []*pb.ProjectDescription) (payers []*pb.Payer, isComplete bool, _ error) {
	for _, project := range projects[:min(len(projects), maxProjectsSearchedForPayers)] {
		res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: project.Path})
		if err != nil && !isHidden(err) {
			return nil, false, err
		}
		for _, payer := range res.GetPayers() {
			if payer.Project == project.Path {
				payers = append(payers, payer)
			}
		}
	}
	return payers, len(projects) <= maxProjectsSearchedForPayers, nil
}

// blockedProjects returns, for each project with a payer that cannot pay, the state of that payer's account.
func (v *visit) blockedProjects(projects []*pb.ProjectDescription) (map[string]string, error) {
	accounts, _, err := fetchUpTo(maxAccountFetches, v.accountsUnder("/account"))
	if err != nil && !isHidden(err) {
		return nil, err
	}
	stopped := accountStates{}
	for _, account := range accounts {
		if account.State != "open" && !isAllocationAccount(account.Path) {
			stopped[account.Path] = account.State
		}
	}
	if len(stopped) == 0 {
		return nil, nil
	}
	payers, _, err := v.ownPayersOf(projects)
	blocked := make(map[string]string)
	for _, payer := range payers {
		blocked[payer.Project] = cmp.Or(blocked[payer.Project], stopped.blocking(payer))
	}
	return blocked, err
}

// paidProjectFacts names the projects that have an account as a payer, now or later.
func (v *visit) paidProjectFacts(account string) (facts []field, _ error) {
	projects, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil {
		return nil, err
	}
	payers, isComplete, err := v.ownPayersOf(projects)
	for _, payer := range payers {
		if slices.Contains(payer.Accounts, account) {
			facts = append(facts, field{"Pays for", payer.Project + ": " + describePayerScope(payer)})
		}
	}
	facts = firstFacts(facts)
	if !isComplete {
		facts = append(facts, field{"Note", "It may pay for other projects: only the first " + strconv.Itoa(maxProjectsSearchedForPayers) + " were checked."})
	}
	return facts, err
}

// firstFacts shortens a list of facts of one kind, and counts the rest.
func firstFacts(facts []field) []field {
	if len(facts) <= maxListedFacts {
		return facts
	}
	rest := field{facts[0].Name, "and " + strconv.Itoa(len(facts)-maxListedFacts) + " more"}
	return append(facts[:maxListedFacts], rest)
}

// alertOfStoppedPayers adds an alert for each payer that cannot pay.
func (s *standing) alertOfStoppedPayers() {
	for _, payer := range s.Payers {
		if state := s.StoppedAccounts.blocking(payer.Payer); state != "" {
			s.alert("The payer %s cannot pay for %s, because of a %s account. Usage that no allocation covers can stay unpaid until that changes, or another payer is set.",
				strings.Join(payer.Accounts, ", "), resourceNames(payer.Resources), state)
		}
	}
}

func isRevenueAccount(account string) bool { return isAtOrBelow(account, provision.RevenueDirectory) }

// isUnlikelyPayer reports whether an account belongs to an allocation, or receives the centre's income.
func isUnlikelyPayer(account string) bool {
	return isAllocationAccount(account) || isRevenueAccount(account)
}

func warnOfRevenueAccounts(payer *pb.Payer) (warnings []string) {
	for _, account := range payer.GetAccounts() {
		if isRevenueAccount(account) {
			warnings = append(warnings, account+` receives the centre's income, so the centre would pay itself. If that is a mistake, choose "Replace" beside the payer.`)
		}
	}
	return warnings
}

// payingAccountKind says where a new account comes from, which depends on whether the user can open one.
var payingAccountKind = &kind{adjust: func(v *visit, _ values, c *control) error {
	opens, err := v.can("Write", "/account")
	if opens {
		c.Help += " Open a new one under Accounts."
	} else {
		c.Help += " If your grant or department has none, ask an administrator to open one."
	}
	return err
}}
