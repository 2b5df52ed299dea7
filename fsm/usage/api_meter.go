package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/usage/internal/meter"
	pb "acquired/proto/acquired/v1"
)

// Backlog returns how many records failed and are kept, and when the bill was due that was to be
// settled first; 0 is none.
func Backlog(r kv.Reader) (failed, due int64) {
	return meter.Backlog(r)
}

// Charge counts one-time fees for another domain, and pays their bills from the projects' funds. If
// it returns an error, the command must be refused. The plans may only have sums, because nothing
// would stop a gauge.
func Charge(tx *command.Tx, fees []*pb.UsageRecord) error {
	return meter.Charge(tx, fees)
}

// Item is one of the things that a purchase paid for.
type Item = meter.Item

// ShowCredits adds up the refunds of each account, and hides the accounts that the caller may not View.
func ShowCredits(tx *command.Tx, credits []*pb.Credited) (shown []*pb.Credited) {
	return meter.ShowCredits(tx, credits)
}

// Paid is usage for which another domain charges itself, such as the run of a job.
type Paid = meter.Paid

// PaidCharge says how usage is paid.
type PaidCharge = meter.PaidCharge
