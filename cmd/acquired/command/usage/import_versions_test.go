package usage

import (
	"strconv"
	"strings"
	"testing"

	"acquired/cmd/acquired/importer/accounting"
	pb "acquired/proto/acquired/v1"
)

// bookings returns a record for each word "PROJECT,END,NOTE". The word is its id.
func bookings(t *testing.T, words string) (records []*pb.UsageRecord) {
	t.Helper()
	for word := range strings.FieldsSeq(words) {
		cells := strings.Split(word, ",")
		end, err := strconv.ParseInt(cells[1], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		records = append(records, &pb.UsageRecord{Id: word, Project: cells[0], StartUnixNanos: end, EndUnixNanos: end})
	}
	return records
}

func TestARowIsMissingAtTheStartOfAFile(t *testing.T) {
	for file, isChanged := range map[string]bool{
		"lab,1,b lab,2,c lab,3,d":   false, // the latest rows
		"other,1,a lab,1,b lab,2,c": true,
		"lab,1,z lab,1,b lab,2,c":   true,
	} {
		diff := newComparison()
		diff.first = 1
		for _, r := range bookings(t, "lab,1,a lab,1,b lab,2,c") {
			at := slot{project: r.Project, start: r.StartUnixNanos, end: r.EndUnixNanos}
			diff.earlier[r.Id] = &earlierRow{charge: charge{slot: at}, importName: "earlier"}
		}
		for _, r := range bookings(t, file) {
			diff.addRow(r, nil)
		}
		if got := diff.findVersions().wouldChargeTwice(); got != isChanged {
			t.Errorf("%s is a changed version: got %t, want %t", file, got, isChanged)
		}
	}
}

// The latest rows of a bill include a monthly fee, which starts before the rows that they leave out.
func TestALongRowDoesNotExtendABillBackwards(t *testing.T) {
	diff := newComparison()
	diff.imports["earlier"] = &pb.UsageImport{BillingAccounts: []string{"b1"}}
	for _, r := range bookings(t, "lab,2,a lab,3,b") {
		at := slot{project: r.Project, start: r.StartUnixNanos, end: r.EndUnixNanos}
		diff.earlier[r.Id] = &earlierRow{charge: charge{slot: at}, importName: "earlier"}
	}
	fee := &pb.UsageRecord{Id: "fee", Project: "lab", StartUnixNanos: 1, EndUnixNanos: 4}
	file := append(bookings(t, "lab,3,b lab,4,c"), fee)
	for _, r := range file {
		diff.addToPeriod(&accounting.Line{Record: r, BillingAccount: "b1"})
	}
	for _, r := range file {
		diff.addRow(r, nil)
	}
	if diff.findVersions().wouldChargeTwice() {
		t.Error("got a changed version, want a file that continues the import")
	}
}
