// Package fill decides which funds pay for the items of a bill. It is pure: it reads no table and moves
// no money. docs/reference/payments.md states the same rules for users.
//
// [Trim] releases what covers more than an item costs, and [Fill] covers what is due. Every settlement and
// every correction is a change to the items, followed by these two.
//
// Numbers and slices are never modified, only replaced, so a result shares what has not changed.
package fill
