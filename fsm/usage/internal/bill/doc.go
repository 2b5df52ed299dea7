// Package bill stores counted usage, and settles the bills for it.
//
// A [Record] adds to the [Total] of its [Series], and to a [Line] of its project. A [Bill] is the
// lines of one project, plan and month. Its amount is never stored: [Bill.Evaluate] prices the lines,
// and returns a [State].
//
// The funds of a project can change during a month. So the bill's [Breakdown] divides its usage into
// one [FundedPart] for each set of funds. A part's [Coverage] lists the payments, credits and
// write-offs that cover its cost, in the order of the usage. The rest of the cost is due.
//
// # An example
//
// A project has an allocation of 10.00 until 15 March, and a payer. It reports records that cost
// 6.00 and 8.00 on 2 March, and one that costs 5.00 on 20 March. The allocation was not valid for the
// third record, which therefore starts another part. The breakdown stores quantities, which are shown
// here by their cost:
//
//	after               part  funds              cost   coverage
//	counting two        0     allocation, payer  14.00
//	settling            0     allocation, payer  14.00  allocation 10.00, payer 4.00
//	counting the third  0     allocation, payer  14.00  allocation 10.00, payer 4.00
//	                    1     payer              5.00
//	voiding the first   0     allocation, payer  8.00   allocation 4.00, payer 4.00
//	                    1     payer              5.00   payer 5.00
//
// Counting moves no money. [Bill.Settle] runs within the hour, and takes from allocations before it
// takes from the payer. The void reads the part's records to find that the first one occupies the
// first 6.00 of the coverage, so the refund goes to the allocation. It then settles the bill, which
// pays the second part.
//
// # Earlier formats
//
// Formats 2 and 3 kept payments in the Bill itself. Their settlement is in the format*.go files, and
// runs for old logs and until a cluster is upgraded. inherit.go turns such a bill into a breakdown.
package bill
