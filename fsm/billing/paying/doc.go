// Package paying has only tests. They run random histories that mix every way in which a project
// pays, and compare the state machine with a naive model of docs/reference/settlement.md and payments.md.
//
// The model uses plain integers, never deletes a record, and works out the quantities and costs
// of a bill from all of them. It predicts every step, including whether it is refused: none is exempt.
// Its only input from the state machine is the name of a reservation, whose hash decides which share
// holds an odd cent.
//
// After most steps the test settles the projects in a fixed order, and after each it compares all
// balances and holds. At the end it compares debts, refunds owed, allocations, budgets, receipts,
// statements and the monthly files.
//
// Other checks need no model. A command's postings are what the ledger moved, and the files add up to
// the ledger. A refused step and a second settlement move nothing. The statements and the file of a
// closed month never change, and usage verify finds nothing. These checks also run on histories that
// start at format 4 and upgrade to the newest halfway. That must keep every balance and closed statement,
// and every debt less the refund that is owed. Other histories erase people, which must change no result.
//
// The tests named TestProperty compare two runs of the state machine, and so can show that a rule itself is
// poor. -pairs is the number of their histories; make test-billing-properties runs 2,000 of each.
//
// The histories leave these to the tests of package billing:
//
//   - intervals, undoing imports, member caps, and refunds and moves of Slurm jobs by their ids
//   - several records in a call, several instances or plans of a resource, and new versions of a plan
//   - records from the future or from before their project, and levels of a month whose records have expired
//   - overdrafts and daily limits, a closed account of an allocation, and a source that cannot pay
//   - reducing, extending and relinking an allocation, and renewals that the cluster infers
//   - a cluster that is down when a month or an allocation ends, and corrections that take several entries
//
// A history that fails is shortened and printed. ACQUIRED_SEED is the seed of the first history, and
// -histories their number; make test-billing runs 10,000. Half as many more have free amounts and
// tiers, and a tenth as many upgrade. With -v, the tests
// count how often each kind of step was accepted and refused.
package paying
