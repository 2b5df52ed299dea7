// Package swf reads job logs in the Standard Workload Format of the Parallel Workloads Archive, and prices
// the jobs' usage without losing fractions of a minor unit.
//
// A log is text: header comments that start with ";", and then one line per job, with 18 numbers separated
// by spaces.
//
// Read swf.go first for the [Record], then reader.go for the parser and price.go for [Price] and [Meter].
package swf
