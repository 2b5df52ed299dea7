// Package fill decides which funds pay for the items of a bill. It is pure: it reads no table and moves
// no money. docs/reference/settlement.md states the same rules for users.
//
// An item's covers are its payments, credits and write-offs. [Trim] releases the covers that exceed an
// item's cost, and [Fill] pays the amounts due. Every settlement and every correction is a change to the
// items, followed by these two.
//
// Numbers and slices are never modified, only replaced, so a result shares what has not changed.
//
// Read bill.go and money.go for the types, and then trim.go and fill.go.
package fill
