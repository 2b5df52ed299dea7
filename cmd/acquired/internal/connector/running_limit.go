package connector

import "strings"

// A job that waits for a limit on running jobs needs money before that limit has room, or smaller jobs pass it every
// time. If no job that counts against the limit is running, the limit is a ban or is too low, and the job cannot start.

// limitScope names the jobs that count against a limit. One of its fields is set.
type limitScope struct{ user, account, qos string }

// markJobsBehindRunning sets behindRunning for the pending jobs that wait until running ones have ended.
func markJobsBehindRunning(jobs []job) {
	inUse := make(map[limitScope]bool)
	for _, j := range jobs {
		if j.pending() || j.ended() {
			continue
		}
		inUse[limitScope{user: j.key.user}] = true
		inUse[limitScope{account: j.key.account}] = true
		inUse[limitScope{qos: strings.ToLower(j.qos)}] = true
	}
	for i := range jobs {
		for _, scope := range jobs[i].limitScopes() {
			jobs[i].behindRunning = jobs[i].behindRunning || inUse[scope]
		}
	}
}

// limitScopes returns whose running jobs a job waits for, or nil if its reason is no limit on running jobs.
func (j *job) limitScopes() (scopes []limitScope) {
	has := func(part string) bool { return strings.Contains(j.reason, part) }
	isTotalOverTime := has("Wall") || has("Minutes") && !has("RunMinutes")
	switch {
	case isTotalOverTime || has("Submit"):
	case has("PerUser") || j.reason == "AssocMaxJobsLimit":
		scopes = append(scopes, limitScope{user: j.key.user})
	case has("PerAccount") || has("AssocGrp"):
		scopes = append(scopes, limitScope{account: j.key.account})
	case has("QOSGrp"):
		for name := range strings.SplitSeq(strings.ToLower(j.qos), ",") {
			scopes = append(scopes, limitScope{qos: name})
		}
	}
	return scopes
}
