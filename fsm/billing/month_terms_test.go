package billing_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestTerms: they count for the present month and those after it.
func TestTerms(t *testing.T) {
	t.Parallel()
	e := funded(t)
	set := func(slack, keep uint32) error {
		_, err := fsmtest.Do(e.Operator, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: slack, KeepDays: keep})
		return err
	}
	wantFault(t, set(32, 1), fault.Invalid, "0 to 31 days")
	wantFault(t, set(1, 0), fault.Invalid, "1 to 3660")
	e.at("2026-04-03T12:00:00Z") // March is closed
	for _, days := range []uint32{0, 31} {
		if err := set(days, 10); err != nil {
			t.Fatal(err)
		}
	}
	if res, err := fsmtest.Ask(e.Operator, schema.Terms, &pb.UsageTermsRequest{}); err != nil || res.SlackDays != 31 || res.KeepDays != 10 {
		t.Errorf("the terms are %v, %v", res, err)
	}
	e.wantSubmit("failed late, counted", "store 2026-03-31T10:00:00Z calls=1000", "store 2026-04-01T10:00:00Z calls=1000 id=a")
	e.at("2026-06-01T00:00:00Z")
	e.wantSubmit("counted", "store 2026-04-01T10:00:00Z calls=1000")
	if err := set(0, 10); err != nil {
		t.Fatal(err)
	}
	e.at("2026-06-02T00:00:00Z")
	e.wantSubmit("failed late, counted", "store 2026-04-30T10:00:00Z calls=1000", "store 2026-05-01T10:00:00Z calls=1000")
	e.at("2026-07-01T00:00:01Z")
	e.wantSubmit("failed late", "store 2026-06-30T10:00:00Z calls=1000")
	e.wait(1)
	if _, err := fsmtest.Ask(e.Operator, billing.Records, &pb.UsageRecordsRequest{Resource: store, Source: "/workload/cloud", Id: "a"}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("a record of April, ten days after it closed: %v, want not found", err)
	}
	e.wantUsed("2026-04", "calls=2 0.1, gib=0 0")
	e.verify()
}

func (e *estate) keepRecords(days uint32) {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: 2, KeepDays: days})
}

func TestOnlyANewClusterKeepsRecordsForTwoYears(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint32]uint32{4: 100, 5: 730} {
		e := estateAt(t, format)
		e.Upgrade()
		if got := ask(e, e.Operator, schema.Terms, &pb.UsageTermsRequest{}).KeepDays; got != want {
			t.Errorf("a cluster that began at format %d keeps records for %d days, want %d", format, got, want)
		}
	}
}

// TestRandomRetention compares with a model in which each month has a number of days.
func TestRandomRetention(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		e := estateAt(t, 4)
		e.Upgrade()
		day := func(month, day int) time.Time {
			return time.Date(2026, time.March+time.Month(month), day, 0, 0, 0, 0, time.UTC)
		}
		record := func(month int) string {
			return fmt.Sprintf("store %s calls=1 id=m%d", day(month, 5).Format(time.RFC3339), month)
		}
		var keeps []int
		for month := range 14 {
			now := day(month, 10).Add(time.Hour)
			isKept := func(earlier int) bool { return now.Before(day(earlier+1, 3+keeps[earlier])) }
			e.at(now.Format(time.RFC3339))
			e.wantSubmit("counted", record(month))
			keep := []int{1, 10, 40, 70, 200}[random.IntN(5)]
			e.keepRecords(uint32(keep))
			for earlier := range keeps {
				if isKept(earlier) {
					keeps[earlier] = max(keeps[earlier], keep)
					e.wantSubmit("duplicate", record(earlier))
				} else if got := e.submit(record(earlier)); strings.HasPrefix(got, "counted") {
					t.Fatalf("seed %d: in month %d, the record of month %d is counted again", seed, month, earlier)
				}
			}
			keeps = append(keeps, keep)
		}
		e.verify()
	}
}

func TestALongerRetentionSavesImportedRecords(t *testing.T) {
	t.Parallel()
	const gone, saved = "store 2020-01-05T00:00:00Z calls=1 id=a", "store 2020-02-05T00:00:00Z calls=1 id=b"
	e := funded(t)
	e.keepRecords(10)
	wantText(t, "the first import", e.load(false, gone), "counted")
	e.at("2026-03-20T00:00:00Z")
	wantText(t, "the second import", e.load(false, saved), "counted")
	e.keepRecords(100)
	e.at("2026-05-01T00:00:00Z")
	wantText(t, "a copy of the saved record", e.load(false, saved), "duplicate")
	if got := e.load(false, gone); !strings.Contains(got, "a duplicate could not be detected") {
		t.Errorf("a copy of the deleted record is %s, want a refusal", got)
	}
	e.verify()
}
