package meter

import (
	"strconv"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/core/path"
	"acquired/fsm/project/admission"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// submitFunded is Submit for only_if_funded. It returns an error for a record that will not be paid.
func (batch *Batch) submitFunded(r *pb.UsageRecord, position int, options CountOptions) (*pb.UsageResult, error) {
	refuse := func(kind fault.Kind, reason string, why fault.Phrase) error {
		return kind.New("record %s cannot be paid: %s", fault.Quote(r.Id), why).
			With("reason", reason).With("position", strconv.Itoa(position))
	}
	s, err := ParseRecord(batch.tx, r, batch.tx.Caller.Principal)
	if err != nil {
		return nil, refuse(fault.Invalid, OutcomeRefused, fault.Phrasef("%s", err))
	}
	batch.tx.Disclosed = append(batch.tx.Disclosed, s.Project, path.Path(s.Consumer)) // the caller has named both
	result, err := batch.Submit(&s, options)
	switch {
	case err != nil || result.State == outcomeCounted:
		return result, err
	case result.Reason == reasonNoPrice:
		refusal := refuse(fault.Insufficient, result.Reason, fault.Phrasef("its plan has no price in the asset of the project's funds"))
		return nil, admission.Funds.Refuse(batch.tx, s.Project, refusal)
	case result.State != outcomeDuplicate:
		kind, why := explainFailure(&s, result.Reason)
		return nil, refuse(kind, result.Reason, why)
	case result.Differs:
		return nil, refuse(fault.Conflict, outcomeDuplicate, fault.Phrasef("its id was used for a record with other contents"))
	case result.Reason != "": // voided, or loaded as history
		return nil, refuse(fault.Conflict, outcomeDuplicate, fault.Phrasef("%s", result.Reason))
	}
	original, _ := bill.Records.Get(batch.tx, batch.original)
	// The record is an exact duplicate. There is nothing to do if the original was paid when it was counted.
	if original.Prepaid || original.Paid {
		return result, nil
	}
	// It was sent without only_if_funded, so it is paid now if it is still due.
	if series := bill.AllSeries.Ref(batch.tx, original.Series); series != nil {
		if !batch.hasItems(series) {
			return nil, refuse(fault.Conflict, outcomeDuplicate, fault.Phrasef("it was loaded as history, and is not charged"))
		}
		batch.counterOf(series, original.BillMonth()) // converting the bill can change the record
		original, _ = bill.Records.Get(batch.tx, batch.original)
		batch.toPay = append(batch.toPay, recordToPay{series, original})
	}
	return result, nil
}

func explainFailure(s *SubmittedRecord, reason string) (kind fault.Kind, why fault.Phrase) {
	switch reason {
	case reasonNoProject:
		return fault.NotFound, fault.Phrasef("its project %s does not exist", s.Project)
	case reasonNoPlan:
		return fault.NotFound, fault.Phrasef("%s had no plan %s when the usage ended", s.Resource, s.Plan)
	case reasonOldProject:
		return fault.Conflict, fault.Phrasef("it belongs to an earlier project of that name")
	case ReasonLate:
		return fault.Conflict, fault.Phrasef("its month is closed")
	case reasonFuture:
		return fault.Invalid, fault.Phrasef("it ends after today")
	case reasonNoMetric:
		return fault.Invalid, fault.Phrasef("plan %s does not use any of the record's measures", s.Plan)
	case reasonMisspelt:
		return fault.Invalid, fault.Phrasef("a measure is misspelt: its name is close to one that plan %s prices and the record lacks", s.Plan)
	case reasonDigits:
		return fault.Invalid, fault.Phrasef("a quantity has more decimal places than plan %s allows", s.Plan)
	case reasonTooLarge:
		return fault.Invalid, fault.Phrasef("a quantity is too large: it must be below 2^%d", maxQuantityBits)
	}
	return fault.Invalid, fault.Phrasef("it failed with the reason %q", reason)
}
