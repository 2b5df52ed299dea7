package billchange

// Other writes wait for each step of a correction, so it should change few bills and records.
const (
	billsInAStep   = 15
	recordsInAStep = 200
)

// FirstStepSize is the number of records in the first step, in which each may be on another bill.
const FirstStepSize = billsInAStep

// NextStepSize returns how many records are likely to be on billsInAStep bills, judging by the last step.
func NextStepSize(records uint32, bills int) uint32 {
	fitting := records * billsInAStep / uint32(max(bills, 1))
	return max(min(fitting, 2*records, recordsInAStep), 1)
}
