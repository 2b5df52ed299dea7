package command

import "acquired/proto/fault"

// Collected tracks the unpaid debts that one command has collected before its purchases. A command can make
// thousands of purchases, so the collection is limited per command and not per purchase.
type Collected struct {
	// Funds identifies the funds whose debts have been collected.
	Funds []string
	// Work is the units of work that the collection has used.
	Work int64
}

// Step runs do, and undoes its changes if do returns an error. Any debts that do collected are then due again. The
// error is returned with the wording of the cluster's format, because it may be stored or audited.
func (tx *Tx) Step(do func() error) error {
	funds := tx.Collected.Funds
	err := tx.Tx.Step(do)
	if err != nil {
		tx.Collected.Funds = funds
	}
	return fault.AtFormat(err, tx.Format)
}
