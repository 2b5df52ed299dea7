// Package bill stores counted usage, and the bills for it.
//
// A [Record] adds to the [Total] of its [Series], and to a [Line] of its project. A [Bill] is the
// lines of one project, plan and month. Package settle has it paid.
//
// Formats 2 and 3 kept payments in the Bill itself. Their settlement is in the format*.go files, and
// runs for old logs and until a cluster is upgraded.
package bill
