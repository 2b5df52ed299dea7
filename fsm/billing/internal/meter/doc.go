// Package meter counts usage records, and corrects what it has counted: it voids, imports, moves
// and reprices records.
//
// A command uses a [Batch], which updates the totals and lines of package bill, and schedules
// the changed bills for settlement.
//
// # Files
//
//   - Counting a record (start here): submit.go, submitted_record.go, count.go, measures.go,
//     misspelt.go, duplicate.go, source.go
//   - The batch and the tables that it updates: batch.go, buffer.go, items.go, daily.go, adjustment.go
//   - Gauges, intervals and maxima: gauge.go, instance.go, interval.go, maximum.go, sizes.go, stop.go
//   - Usage that is paid at once: funded*.go, paid.go, charge.go, sale.go
//   - Failed and late records: failed.go, retry.go, late.go, closed_series.go
//   - Corrections: correction.go, void*.go, move.go, reprice*.go, refund.go, cause.go, note.go
//   - Imports: import*.go, history.go
//   - Member caps: member_cap*.go
//   - Finding records: scope.go, person.go, project_records.go, slurm_*.go
//   - Retention and removals: retention*.go, removal.go
//   - Auditing, personal data and per-user limits: facts.go, personal.go, user_limits.go
//   - Older formats: format*.go
package meter
