package billing_test

import (
	"encoding/hex"
	"math/big"
	"reflect"
	"testing"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/kv/kvtest"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
)

// TestRecordsKeepTheirBytes: states that are out there have them.
func TestRecordsKeepTheirBytes(t *testing.T) {
	t.Parallel()
	id, of := command.ID{Index: 1, Counter: 2}, schema.ProjectPlanKey{Project: 3, Resource: 4, Plan: "p"}
	key, one, at := bill.SeenKey{Resource: 5, Hash: [16]byte{1, 15: 2}}, bill.SeriesID{3, 15: 4}, schema.Paths{ProjectPath: "/project/p", ResourcePath: "/resource/r"}
	checkBytes(t, "plan", (*priceplan.Version).Fields, priceplan.Version{
		ID: priceplan.ID{Resource: 1, Name: "a", Version: 2}, From: 3, FailWithoutPrice: true, Digits: 4,
		Metrics: []priceplan.Metric{{
			Name:     "m",
			Unit:     "u",
			Function: priceplan.Gauge,
			Terms:    []priceplan.Term{{Factor: -5, Measures: []string{"x", "y"}}, {Factor: 1}},
			Per:      6,
			Prices:   []priceplan.Price{{Tariff: priceplan.Tariff{Asset: "USD"}, Amount: money.Amount{Hi: 7, Lo: 8}}},
			Revision: 9,
			Since:    10,
		}},
		Revenue: []priceplan.Revenue{{Asset: "USD", Scale: 2, To: project.Paying{ID: id, Path: "/account/a"}}},
	}, "0101610206010401016d0175020209020178017902000601035553440708091401035553440201020a2f6163636f756e742f61")
	checkBytes(t, "record", (*bill.Record).Fields, bill.Record{
		Key: bill.RecordKey{End: 100, ID: id}, Seen: key, ContentHash: 6, Source: "s",
		ID: "i", Project: 7, Series: one, Start: 90, Counted: 110, Month: 8, Version: 9,
		Quantities: []*big.Int{big.NewInt(-300), big.NewInt(5)}, Region: "r", Paid: true,
	}, "c8010102051001000000000000000000000000000002060173016907100300000000000000000000000000000414dc011009020301012c020005017201")
	checkBytes(t, "failed record", (*meter.FailedRecord).Fields, meter.FailedRecord{
		ID: id, Seen: key, When: 3, Reason: "late",
		Submitted: meter.SubmittedRecord{
			Source:   "s",
			ID:       "i",
			Project:  "/project/p",
			Resource: "/resource/r",
			Plan:     "a",
			Instance: "b",
			Space:    "c",
			Consumer: "d",
			Region:   "e",
			Start:    1,
			End:      2,
			Measures: []meter.SubmittedMeasure{{Name: "m", Quantity: "1.5"}},
		},
	}, "010205100100000000000000000000000000000206046c617465017301690a2f70726f6a6563742f700b2f7265736f757263652f7201610162016301640165020401016d03312e35")
	checkBytes(t, "series", (*bill.Series).Fields, bill.Series{
		ID:          one,
		SeriesNames: bill.SeriesNames{Project: 1, Resource: 2, Plan: "a", Instance: "b", Space: "c", Consumer: "d"},
		Paths:       at,
	}, "1003000000000000000000000000000004010201610162016301640a2f70726f6a6563742f700b2f7265736f757263652f72")
	checkBytes(t, "total", (*bill.Total).Fields, bill.Total{
		Key:      bill.TotalKey{Series: one, Month: 3, Metric: "m", Revision: 4, Late: 5},
		Quantity: big.NewInt(6),
	}, "100300000000000000000000000000000406016d040a020006")
	checkBytes(t, "total of an interval", (*bill.Total).Fields, bill.Total{
		Key:      bill.TotalKey{Series: one, Month: 3, Metric: "m", Revision: 4},
		Quantity: big.NewInt(6),
		Level:    big.NewInt(7),
		Since:    8,
	}, "100300000000000000000000000000000406016d0400020006020007"+"10")
	checkBytes(t, "point", (*bill.Point).Fields, bill.Point{
		Key:   bill.PointKey{Series: one, Metric: "m", From: 3},
		Level: big.NewInt(4),
	}, "1003000000000000000000000000000004016d06020004")
	checkBytes(t, "line", (*bill.Line).Fields, bill.Line{
		Key:      bill.LineKey{ProjectPlanKey: of, Metric: "m", Month: 5, Revision: 6, Late: 7, Paid: true},
		Paths:    at,
		Quantity: big.NewInt(8),
		Rate:     big.NewInt(-9),
		Until:    10,
	}, "03040170016d0a060e010a2f70726f6a6563742f700b2f7265736f757263652f7202000802010914")
	checkBytes(t, "bill", (*bill.Bill).Fields, bill.Bill{
		Key: schema.BillKey{Month: 5, ProjectPlanKey: of}, Paths: at, Next: 6, Of: "/project",
		Payer: project.Payer{From: 7, Accounts: []project.Paying{{ID: id, Path: "/account/a"}}, Asset: "USD", MonthlyBudget: money.Amount{Lo: 8}, Scale: 2},
		Moved: []money.Amount{{Lo: 9}}, Steps: 10,
	}, "0a030401700a2f70726f6a6563742f700b2f7265736f757263652f720c0e000101020a2f6163636f756e742f610355534400080200082f70726f6a6563740109000a")
}

func checkBytes[V any](t *testing.T, name string, layout kv.Layout[V], v V, want string) {
	t.Helper()
	b := kvtest.Encode(v, layout)
	if got := hex.EncodeToString(b); got != want {
		t.Errorf("a %s is %s, it was %s", name, got, want)
	}
	if got, err := kv.Decode(b, layout); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("a %s comes back as %+v, %v; want %+v", name, got, err, v)
	}
}
