package connector

import (
	"slices"
	"strings"
)

// This file decides whether to reserve money for a job that is pending because of a limit on running jobs, such as
// MaxJobs. The money must already be there when a running job ends, or a smaller job would take the room every time.
//
// The job gets no money of its own if waiting cannot help. That is the case if it exceeds the limit on its own, or if
// no running job counts against the limit, for example because the limit is 0.

// A limitKind is a group of Slurm's limits that count the same running jobs. Most are named after the group's limit
// on resources (TRES).
type limitKind string

const (
	ofQOS            limitKind = "GrpTRES"
	ofUserInQOS      limitKind = "MaxTRESPU"
	ofAccountInQOS   limitKind = "MaxTRESPA"
	ofAccount        limitKind = "GrpTRES of an account"
	ofUserInAccount  limitKind = "MaxJobs"
	notOnRunningJobs limitKind = ""
)

// limitScope names the jobs that count against one limit. Its kind decides which of the other fields are set.
type limitScope struct {
	kind               limitKind
	qos, account, user string
}

// limitKindOf classifies the reason of a pending job.
func limitKindOf(reason string) limitKind {
	has := func(part string) bool { return strings.Contains(reason, part) }
	isTotalOverTime := has("Wall") || has("Minutes") && !has("RunMinutes")
	switch {
	case isTotalOverTime || has("Submit"):
		return notOnRunningJobs
	case has("QOSGrp"):
		return ofQOS
	case has("PerUser"):
		return ofUserInQOS
	case has("PerAccount"):
		return ofAccountInQOS
	case has("AssocGrp"):
		return ofAccount
	case reason == "AssocMaxJobsLimit":
		return ofUserInAccount
	}
	return notOnRunningJobs
}

// markJobsBehindRunning sets behindRunning for the pending jobs that only wait until running ones have ended,
// and exceedsLimit for those that would wait in vain.
func (d *database) markJobsBehindRunning(jobs []job) {
	inUse := make(map[limitScope]bool)
	for i := range jobs {
		if j := &jobs[i]; !j.pending() && !j.ended() {
			for _, scope := range d.scopesOf(j) {
				inUse[scope] = true
			}
		}
	}
	for i := range jobs {
		j := &jobs[i]
		kind := limitKindOf(j.reason)
		if !j.pending() || kind == notOnRunningJobs {
			continue
		}
		scopes := slices.DeleteFunc(d.scopesOf(j), func(scope limitScope) bool { return scope.kind != kind })
		isFilled := slices.ContainsFunc(scopes, func(scope limitScope) bool { return inUse[scope] })
		j.exceedsLimit = slices.ContainsFunc(scopes, func(scope limitScope) bool { return d.exceedsAlone(j, scope) })
		j.behindRunning = isFilled && !j.exceedsLimit
	}
}

// scopesOf returns the limits that a job may count against.
func (d *database) scopesOf(j *job) []limitScope {
	account, user := j.key.account, j.key.user
	scopes := []limitScope{{kind: ofUserInAccount, account: account, user: user}}
	for _, name := range d.accounts.lineage(account) {
		if name == account || d.accounts[name].limitsRunningJobs() {
			scopes = append(scopes, limitScope{kind: ofAccount, account: name})
		}
	}
	for _, name := range d.qosOf(j) {
		scopes = append(scopes,
			limitScope{kind: ofQOS, qos: name},
			limitScope{kind: ofUserInQOS, qos: name, user: user},
			limitScope{kind: ofAccountInQOS, qos: name, account: account})
	}
	return scopes
}

// qosOf returns the QOS of a job and those of its partitions, in lower case.
func (d *database) qosOf(j *job) []string {
	names := splitQOS(strings.ToLower(j.qos))
	for _, p := range d.partitionsOf(j.key.partition) {
		if name := p["QoS"]; name != "" && name != "N/A" {
			names = append(names, strings.ToLower(name))
		}
	}
	return names
}

// limitsRunningJobs reports whether an account has a limit on all running jobs in and below it.
func (a *account) limitsRunningJobs() bool {
	for name := range a.limits() {
		if name == "GrpJobs" || strings.HasPrefix(name, "GrpTRES.") || strings.HasPrefix(name, "GrpTRESRunMins.") {
			return true
		}
	}
	return false
}

// exceedsAlone reports whether a job asks for more of a resource than a limit allows to all its jobs together.
func (d *database) exceedsAlone(j *job, scope limitScope) bool {
	settings, field := d.qos[scope.qos].resourceLimits, string(scope.kind)
	if scope.kind == ofAccount {
		settings, field = d.accounts[scope.account].others, "GrpTRES"
	}
	for item := range strings.SplitSeq(j.tres, ",") {
		resource, amount, _ := strings.Cut(item, "=")
		if limit := settings[field+"."+resource]; limit != "" && magnitude(wholeAmount(amount)) > magnitude(limit) {
			return true
		}
	}
	return false
}
