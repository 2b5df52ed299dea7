package statement

import (
	"slices"
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestEachLineOfARangeHasTheFieldsOfItsMonth(t *testing.T) {
	t.Parallel()
	const lab = "/project/lab"
	departments := []string{"", "Physics", "Physics", "Optics", ""}
	first := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	whole, err := fetchByMonth(first, first.AddDate(0, len(departments)-1, 0), func(month time.Time) (*pb.UsageStatementResponse, error) {
		name := month.Format(monthLayout)
		line := &pb.UsageStatementLine{Kind: "usage", Project: lab, Period: name, Amount: "1"}
		one := &pb.UsageStatementResponse{Project: lab, Month: name, Assets: []*pb.UsageAssetStatement{{Asset: "EUR", Lines: []*pb.UsageStatementLine{line}}}}
		if department := departments[month.Month()-1]; department != "" {
			one.Projects = []*pb.ProjectDetails{{Project: lab, Fields: []*pb.ProjectField{{Name: "department", Value: department}}}}
		}
		return one, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	rows := Rows(whole)
	column := slices.Index(rows[0], "department")
	var got []string
	for _, row := range rows {
		if row[1] == "usage" {
			got = append(got, row[column])
		}
	}
	if !slices.Equal(got, departments) {
		t.Errorf("got the departments %s, want %s", strings.Join(got, "|"), strings.Join(departments, "|"))
	}
}
