package usage

import (
	"strconv"
	"strings"
	"testing"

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
