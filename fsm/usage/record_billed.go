package usage

import "acquired/fsm/command"

// Bill is Record for usage that the project's bill is to charge for, at the price in force at its
// end. Usage of a closed month goes on the first open bill. If it cannot be counted, it is kept as a
// failed record.
func (p *Paid) Bill(tx *command.Tx) error {
	s := p.sent()
	_, err := newCounting(tx).take(&s, how{intoOpen: true})
	return err
}
