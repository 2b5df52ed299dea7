// Package job schedules jobs on workers by fair share, and charges for their usage.
//
// A job is waiting, ready, running or ended. Submitting it reserves its maximum cost. When it ends, its
// actual cost is charged and the rest is released.
//
// A worker that takes a job gets a fencing token. Only the newest token can complete the job, so safety
// does not depend on clocks.
//
// # Files
//
//   - Declarations and records: job.go, tables.go, indexes.go, refs.go
//   - Submitting: submit.go, array.go, dependency.go
//   - A job's life cycle: flow.go, end.go, due.go, manage.go, membership.go, notify.go
//   - Queues and fair-share scheduling: queue.go, lane.go, share.go, burden.go, promise.go
//   - Workers: worker.go, call.go, take.go, drain.go, recovery.go, scaler.go
//   - Quotas: quota*.go
//   - Prices and payment: price.go, cost.go, funds.go, tab.go, purpose.go, member_cap.go, refund.go,
//     receipt.go, plan_use.go
//   - Files and output: files.go, storing.go, output.go
//   - Brokering and forwarding: broker.go, provider.go, partner.go
//   - Queries: query.go, sight.go, person.go, why.go
//   - Hooks, auditing and personal data: hooks.go, facts.go, personal.go
//   - Per-user limits and restores: user_limits.go, restore.go
//   - Older formats: format3.go
package job
