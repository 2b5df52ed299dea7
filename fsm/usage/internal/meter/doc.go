// Package meter counts usage records, and corrects what it has counted: it voids, imports, moves
// and reprices records.
//
// A command uses a [Batch], which updates the totals and lines of package bill, and schedules
// the changed bills for settlement.
package meter
