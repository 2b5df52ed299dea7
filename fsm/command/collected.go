package command

// Collected records the debt collection of one command, which can make thousands of purchases.
type Collected struct {
	// Funds identifies the funds whose debts have been collected.
	Funds []string
	// Work is how many units that took.
	Work int64
}

// Step runs do, and undoes its changes if it returns an error. Debts that it collected are then due again.
func (tx *Tx) Step(do func() error) error {
	funds := tx.Collected.Funds
	err := tx.Tx.Step(do)
	if err != nil {
		tx.Collected.Funds = funds
	}
	return err
}
