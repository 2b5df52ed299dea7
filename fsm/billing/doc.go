// Package billing meters the usage of projects, prices it, and charges their funds.
//
// The work is done by the packages below internal/, whose layers docs/contribute/billing.md shows. This
// package has the names that other domains use (api_*.go), and what concerns all layers: expiry, hooks,
// audit facts, restores and verification.
//
// Prices are in the plans of a resource, and nowhere else. A version that has started never changes,
// so another domain that promises a price keeps the PlanID:
//
//	plan, err := billing.FindPlan(tx, "/resource/cluster", "basic", tx.Time) // at submission
//	keep(plan.ID)
//	...
//	plan := keptID.Find(tx)                                                // when it has run
//	cost, err := plan.Cost("USD", measures, billing.Down)                    // in 10^-9 cents
//
//	funds, ok := billing.FundsOf(tx, of, resource, "basic", tx.Time)         // allocations and payer
//	reservation.Reserve(tx, &funds, of, resource, amount, description)     // and later Pay
//	(&billing.Paid{...}).Record(tx)                                          // so that reports have it
//
// # How usage is billed
//
// A provider submits usage records, and package meter counts them. A plan turns their measures into
// quantities, which add up on the lines of a monthly bill. Settlement later prices the bill, decides which
// funds pay, and moves the money in the ledger. To follow that path, read internal/meter/submit.go,
// internal/meter/count.go and internal/item/settle.go.
//
// # Terms
//
//   - Funds are a project's allocations (grants for a period) and its payer (accounts with a monthly budget).
//   - A minor unit is the smallest amount of an asset, such as a cent. A part is 10^-9 of a minor unit.
//   - A NodeID is the unique id of a node of the tree. A namesake is a later node with the same path.
//
// # Files
//
//   - The interface for other domains and the server: usage.go, api_*.go
//   - Background work: expire.go, due_changes.go
//   - Monthly files: file_*.go
//   - Hooks, auditing and personal data: hooks.go, facts.go, personal.go
//   - Restores and verification: restore.go, verify*.go
//   - Older formats: format3.go
package billing
