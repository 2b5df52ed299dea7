// Package usage has the verbs of acquired usage, which meter and bill the usage of projects.
//
// # Files
//
//   - The noun, and verbs that are a single call: usage.go, verbs.go, sales.go.
//   - Submitting records: submit*.go, record.go.
//   - Importing accounting files: import*.go.
//   - Corrections, credits and debts: correction.go, funds.go.
//   - Reports: statement.go, departments.go, receipt.go, abacus.go.
//   - Files for the finance office: recharges*.go, export.go, coverage.go.
package usage
