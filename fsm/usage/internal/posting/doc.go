// Package posting records each payment, refund and write-off in a monthly file for the finance
// office. A file never changes once it is closed: a later correction goes into the first open one.
package posting
