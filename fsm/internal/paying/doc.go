// Package paying has only tests. They run random histories that mix every way in which a project
// pays, and compare the state machine with a naive model of docs/manage/who-pays.md.
//
// The model is a list of charges, each with the funds of its time and its payments. After every
// step the test settles all projects in a fixed order, and compares balances, holds, allocations,
// budgets and debts. At the end it compares the statements of all projects and months, of which the
// model never changes a closed one.
//
// The rules leave some things open, such as which of two bills gets the last money when both are
// retried in the same hour. Two copies of the model therefore make opposite choices wherever there
// is one, and a step on which they disagree is left out of the history. So is a step that would
// split a cent (other tests cover rounding), or that asks which record a payment belongs to after its
// whole bill was changed. Each call of leaveOpen names such a case, and with -v the test counts them.
//
// Such an open step still runs, as the last step of a copy of its history. Whatever its result, usage
// verify must find nothing, closed statements must not change, and a second settlement must move nothing.
// The settlement has defects that break these checks in a few of 1,000 histories: TestKnownDefects lists
// them, and -open-histories 1000 -failures 100 finds them.
//
// A history that fails is shortened and printed. ACQUIRED_SEED is the seed of the first history, and
// -histories their number; make test-billing runs 10,000.
package paying
