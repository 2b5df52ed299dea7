// Package features measures the CPU time of each feature through each interface: see "make bench-features" in
// docs/contribute/benchmarks.md.
//
// The rows of the table are in rows_test.go, and its columns in columns_test.go. To add a feature, add a row, and put
// the data that it reads in data_test.go.
package features
