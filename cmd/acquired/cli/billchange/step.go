package billchange

// A large correction of usage records is sent in steps. Other writes wait while a step is applied, so each step
// should change few bills and records.
const (
	billsInAStep   = 15
	recordsInAStep = 200
)

// FirstStepSize is the number of records in the first step. It assumes the worst case of one bill for each record.
const FirstStepSize = billsInAStep

// NextStepSize returns the number of records for the next step, given the records and bills of the last step. It aims
// at billsInAStep bills, but at most doubles the size, and stays between 1 and recordsInAStep.
func NextStepSize(records uint32, bills int) uint32 {
	fitting := records * billsInAStep / uint32(max(bills, 1))
	return max(min(fitting, 2*records, recordsInAStep), 1)
}
