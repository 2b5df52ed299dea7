package award

import (
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

// An award of 1000 was imported with 100 used. Jobs have since been charged 300 here, and have reserved 50.
func TestUsageThatBothSystemsCount(t *testing.T) {
	const end = int64(24 * time.Hour)
	imported := &pb.ProjectAllocation{
		State: "active", Granted: "900", Used: "300", Reserved: "50", Left: "550", EndUnixNanos: end,
		Description: "(imported: 1000 until 1970-01-01; 100 used)",
	}
	for _, c := range []struct{ name, used, wantIncrease string }{
		{"the old export", "100", "0"},
		{"an export with some of the jobs", "250", "0"},
		{"an export with all of them", "400", "0"},
		{"further jobs", "450", "-50"},
		{"a correction", "80", "20"},
		{"an overdraft", "1200", "-550"},
	} {
		w := &Award{End: end, Amount: amountOf("1000"), Used: amountOf(c.used), HasUsage: true}
		findings, _ := booksOf(imported).Compare([]*Award{w}, time.Unix(0, 0))
		got := Format(findings[0].Cost())
		if got != c.wantIncrease || (findings[0].Kind == Same) != (got == "0") {
			t.Errorf("%s: got an increase of %s (%s), want %s", c.name, got, findings[0].Detail, c.wantIncrease)
		}
	}
}

// An administrator has granted 1000 for all resources, from the second day.
func TestAwardThatWasEnteredByHand(t *testing.T) {
	const day = int64(24 * time.Hour)
	entered := &pb.ProjectAllocation{State: "active", Granted: "1000", Used: "300", Left: "700", StartUnixNanos: 2 * day, EndUnixNanos: 9 * day}
	for _, c := range []struct {
		name, amount, used string
		start, end         int64
		want               Kind
	}{
		{"the same award", "1000", "300", 2 * day, 9 * day, Skipped},
		{"an earlier start", "1000", "300", day, 9 * day, Skipped},
		{"an extension", "1000", "300", 2 * day, 12 * day, Differs},
		{"more usage", "1000", "400", 2 * day, 9 * day, Differs},
		{"another award", "50", "0", day, 9 * day, Missing},
	} {
		w := &Award{Resources: []string{"/resource/hpc"}, Start: c.start, End: c.end, Amount: amountOf(c.amount), Used: amountOf(c.used), HasUsage: true}
		findings, _ := booksOf(entered).Compare([]*Award{w}, time.Unix(0, 3*day))
		if got := findings[0]; got.Kind != c.want {
			t.Errorf("%s: got kind %d (%s), want %d", c.name, got.Kind, got.Detail, c.want)
		}
	}
}

func TestBalanceThatWasEnteredByHand(t *testing.T) {
	entered := &pb.ProjectAllocation{Id: "1", State: "active", Granted: "1000", Used: "300", Left: "700", EndUnixNanos: 5}
	for balance, want := range map[string]Kind{"1000": Differs, "700": Differs, "50": Missing} {
		w := &Award{End: 9, Amount: amountOf(balance), Used: amountOf(""), Text: BalanceText("a", "hpc")}
		if got := booksOf(entered).CompareBalance(w, amountOf("")); got.Kind != want || want == Missing && got.Beside != "1" {
			t.Errorf("a balance of %s: got %+v, want kind %d", balance, got, want)
		}
	}
}

func booksOf(allocations ...*pb.ProjectAllocation) *Books { return &Books{Allocations: allocations} }

// The previous award has paid 64, and ended after the export.
func TestNextAwardOwesNothingForThePreviousOne(t *testing.T) {
	const day = int64(24 * time.Hour)
	cost := []charge{{amount: amountOf("64"), decimals: 2, monthEnd: 31 * day}}
	for name, books := range map[string]*Books{"a later job": {later: cost}, "an old debt": {debts: cost}} {
		books.AsOf = time.Unix(0, 29*day)
		books.Allocations = []*pb.ProjectAllocation{{State: "ended", Used: "64", EndUnixNanos: 31 * day, Description: "(imported: 64 until 1970-01-31)"}}
		w := &Award{Start: 31 * day, End: 99 * day, Amount: amountOf("500"), Used: amountOf("0"), HasUsage: true}
		findings, _ := books.Compare([]*Award{w}, time.Unix(0, 33*day))
		if got := Format(findings[0].Cost()); got != "500" {
			t.Errorf("%s: got a grant of %s, want 500", name, got)
		}
	}
}

func TestChargeOfUnknownTimeIsKeptAndReported(t *testing.T) {
	w := &Award{End: int64(24 * time.Hour), Amount: amountOf("1000"), Used: amountOf("100"), HasUsage: true}
	for name, books := range map[string]*Books{"no time": {}, "a gauge": {AsOf: time.Unix(1, 0), later: []charge{{}}}} {
		books.Allocations = []*pb.ProjectAllocation{{State: "active", Granted: "900", Used: "200", Left: "700", EndUnixNanos: w.End, Description: w.Description()}}
		findings, _ := books.Compare([]*Award{w}, time.Unix(2, 0))
		if findings[0].Kind != Same || len(books.Warnings) != 1 {
			t.Errorf("%s: got %q with the warnings %q, want no change and one warning", name, findings[0].Detail, books.Warnings)
		}
	}
}
