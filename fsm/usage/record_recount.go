package usage

import "acquired/fsm/usage/internal/bill"

// remove deletes counted records with their effects, and keeps nothing of them, unlike voiding.
func (c *counting) remove(list []bill.Record) error {
	list = c.sealBillsOf(list)
	for _, r := range list {
		bill.Records.Delete(c.tx.Tx, r.Key)
		if r.Fingerprint != [16]byte{} {
			fingerprints.Delete(c.tx.Tx, bill.SeenKey{Resource: r.Seen.Resource, Hash: r.Fingerprint})
		}
	}
	return c.uncount(list)
}

// countAgain counts a removed record in another series of the same plan.
func (c *counting) countAgain(s bill.Series, r bill.Record) {
	s.ID = s.SeriesNames.Hash()
	r.Key.ID, r.Project, r.Series, r.Part = c.tx.NewID(), s.Project, s.ID, 0
	if r.Fingerprint != [16]byte{} {
		fingerprints.Insert(c.tx.Tx, fingerprint{bill.SeenKey{Resource: r.Seen.Resource, Hash: r.Fingerprint}, r.Key})
	}
	c.watch(&s, r.BillMonth())
	c.apply(&s, &c.versions(s.Resource, s.Plan)[r.Version-1], &r)
}
