// Package daily keeps sums of usage by day and by person. They stay after the records have expired.
//
// A Row has one consumer's usage of one plan in one project and month: a sum for the month, and one
// for each day. A second table has the same usage by place, such as a partition. So counting a record writes
// two rows, and a yearly report reads twelve for each place or member of a project, however many jobs there were.
// The tables are ordered by month, so that one scan reads all projects.
//
// The sums count records and add up the metrics whose function is sum. They have no amounts, because
// prices can be corrected. Maxima, gauges and intervals belong to an instance, and cannot be added up
// record by record.
//
// Rows name a consumer only by a number. The names are stored once, in the tables of consumer.go.
//
// # Files
//
//   - Rows and their encoding (start here): row.go, place.go, packed.go, used_plan.go
//   - Writing: count.go, backfill.go
//   - Reading: scan.go, tally.go
//   - Consumers and people: consumer.go, names.go, person.go
//   - Usage that the sums do not cover: exception.go, incomplete.go
//   - Auditing, personal data and verification: facts.go, personal.go, verify.go
package daily

// Format is the first format that keeps the sums.
const Format = 5
