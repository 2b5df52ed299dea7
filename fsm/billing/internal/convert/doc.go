// Package convert turns the bills of earlier formats into items. It moves no money.
//
// [Ensure] creates one Undivided item for each part of a bill, which is quick and needs no records. [Divide]
// then moves the usage to daily items, in steps, as far as its records still exist. After an upgrade,
// [Continue] does both for every bill.
//
// Read convert.go first, then divide.go and progress.go. spread.go, cover.go and rounding.go distribute
// a part's payments, credits and write-offs over its new items.
package convert
