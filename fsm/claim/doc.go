// Package claim tracks how much of each resource projects hold, and enforces quotas.
//
// A claim counts towards its project and all ancestors, for each of its resources and all their
// ancestors. A quota (a limit) caps one such pair of project and resource. The counters are derived from
// the claims alone, so Verify can recompute them.
//
// # Files
//
//   - Declarations and records: claim.go, tables.go
//   - Resources, and pools of units: resource*.go, pool.go, unit.go
//   - Quotas: limit.go, room.go, headroom.go
//   - Placing, changing and releasing claims: place.go, change.go, release.go
//   - Claims that other domains manage: held.go, holding.go
//   - Payment: fee.go, purpose.go
//   - Queries: query.go, export.go
//   - Expiry, hooks and auditing: expire.go, hooks.go, facts.go
//   - Personal data, per-user limits and verification: personal.go, user_limits.go, verify.go
package claim
