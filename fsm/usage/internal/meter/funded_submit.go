package meter

import (
	"strconv"

	"acquired/fsm/internal/admission"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/bill"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// submitFunded is Submit for only_if_funded. It returns an error for a record that will not be paid.
func (batch *Batch) submitFunded(r *pb.UsageRecord, position int, options CountOptions) (*pb.UsageResult, error) {
	refuse := func(kind fault.Kind, reason, why string) error {
		return kind.New("record %s cannot be paid: %s", fault.Quote(r.Id), why).
			With("reason", reason).With("position", strconv.Itoa(position))
	}
	s, err := ParseRecord(batch.tx, r, batch.tx.Caller.Principal)
	if err != nil {
		return nil, refuse(fault.Invalid, OutcomeRefused, err.Error())
	}
	batch.tx.Disclosed = append(batch.tx.Disclosed, s.Project, path.Path(s.Consumer)) // the caller has named both
	result, err := batch.Submit(&s, options)
	switch {
	case err != nil || result.State == outcomeCounted:
		return result, err
	case result.Reason == reasonNoPrice:
		refusal := refuse(fault.Insufficient, result.Reason, "its plan has no price in the asset of the project's funds")
		return nil, admission.Funds.Refuse(batch.tx, s.Project, refusal)
	case result.State != outcomeDuplicate:
		kind, why := explainFailure(&s, result.Reason)
		return nil, refuse(kind, result.Reason, why)
	case result.Differs:
		return nil, refuse(fault.Conflict, outcomeDuplicate, "its id was used for a record with other contents")
	case result.Reason != "": // voided, or loaded as history
		return nil, refuse(fault.Conflict, outcomeDuplicate, result.Reason)
	}
	original, _ := bill.Records.Get(batch.tx, batch.original)
	if original.Prepaid || original.Paid {
		return result, nil
	}
	// It was sent without only_if_funded, so it is paid now if it is still due.
	if series := bill.AllSeries.Ref(batch.tx, original.Series); series != nil {
		if !batch.hasItems(series) {
			return nil, refuse(fault.Conflict, outcomeDuplicate, "it was loaded as history, and is not charged")
		}
		batch.counterOf(series, original.BillMonth()) // converting the bill can change the record
		original, _ = bill.Records.Get(batch.tx, batch.original)
		batch.toPay = append(batch.toPay, recordToPay{series, original})
	}
	return result, nil
}

func explainFailure(s *SubmittedRecord, reason string) (kind fault.Kind, why string) {
	switch reason {
	case reasonNoProject:
		return fault.NotFound, "there is no project " + string(s.Project)
	case reasonNoPlan:
		return fault.NotFound, string(s.Resource) + " has no plan " + s.Plan + " at the record's end"
	case reasonOldProject:
		return fault.Conflict, "it belongs to an earlier project of that name"
	case ReasonLate:
		return fault.Conflict, "its month is closed"
	case reasonFuture:
		return fault.Invalid, "it ends after today"
	case reasonNoMetric:
		return fault.Invalid, "plan " + s.Plan + " counts none of its measures"
	case reasonDigits:
		return fault.Invalid, "a quantity has more decimal places than plan " + s.Plan + " allows"
	case reasonTooLarge:
		return fault.Invalid, "a quantity is 2^" + strconv.Itoa(maxQuantityBits) + " or more"
	}
	return fault.Invalid, "it fails as " + strconv.Quote(reason)
}
