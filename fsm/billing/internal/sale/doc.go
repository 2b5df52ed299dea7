// Package sale lets an outside service charge a project for one piece of work.
//
// [Reserve] admits a user and holds the maximum cost. [Finish] counts an ordinary usage record, pays for it
// from the hold, and releases the rest. A sale that nobody finishes expires. Ended sales are kept as long as
// usage records, to recognize repeated calls and to issue receipts.
//
// Read sale.go first, then reserve.go and finish.go.
package sale
