// Package settle is the entry to settlement. Each of its functions checks the cluster's format, and hands the
// bill to package item or to the frozen code of an earlier format.
package settle
