// Package request implements requests for approval. It stores a command until somebody with the required
// permissions approves it, and then runs it with the approver as the caller.
//
// # Files
//
//   - Requests and their records: request.go, record.go, query.go
//   - Asking: make.go, amend.go, approvable.go, policy.go, membership.go
//   - Approving and ending: attempt.go, outdated.go, result.go, end.go
//   - Describing a request: summary.go, fields.go, people.go
//   - Comments and notifications: comment.go, notify.go, reminder.go
//   - Auditing, personal data, per-user limits and restores: facts.go, audit.go, personal.go,
//     user_limits.go, restore.go
//   - Older formats: format2.go
package request
