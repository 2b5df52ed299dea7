package billing_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func startOf(month string) int64 { return instant(month + "-01T00:00:00Z").UnixNano() }

// setDepartment sets a project's department, from a month on unless that is empty.
func (e *estate) setDepartment(p, department, month string) *pb.ChangeProjectResponse {
	req := &pb.ChangeProjectRequest{Path: p, Fields: []*pb.ProjectField{{Name: "department", Value: department}}}
	if month != "" {
		req.StartUnixNanos = startOf(month)
	}
	return fsmtest.Must(e.Operator, project.Change, req)
}

// wantDepartments checks the month, department and amount of each row since March.
func (e *estate) wantDepartments(want string) {
	e.t.Helper()
	req := &pb.UsageByDepartmentRequest{FromUnixNanos: startOf("2026-03"), UntilUnixNanos: startOf("2026-12")}
	res, err := fsmtest.Ask(e.Operator, billing.ByDepartment, req)
	var rows []string
	for _, row := range res.GetRows() {
		rows = append(rows, row.Month[len("2026-"):]+" "+row.Department+" "+row.Amount)
	}
	if got := strings.Join(rows, "; "); err != nil || got != want {
		e.t.Fatalf("got the departments %q and %v, want %q", got, err, want)
	}
}

// fieldsInStatement returns the fields that the statement of a range of months has for a project.
func (e *estate) fieldsInStatement(p, first, last string) string {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Statement, &pb.UsageStatementRequest{Project: p, MonthUnixNanos: startOf(first), LastMonthUnixNanos: startOf(last)})
	if err != nil {
		e.t.Fatalf("%v", err)
	}
	values := func(fields []*pb.ProjectField) (text string) {
		for _, f := range fields {
			text += f.Value
		}
		return text
	}
	var text string
	for _, details := range res.Projects {
		if details.Project != p {
			continue
		}
		for _, earlier := range details.Earlier {
			text += values(earlier.Fields) + " until " + earlier.LastMonth + ", "
		}
		text += values(details.Fields)
	}
	return text
}

func TestAMonthKeepsItsDepartment(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.call(physics, "2026-03-10T00:00:00Z", 20)
	e.call(physics, "2026-04-10T00:00:00Z", 40)
	if res := e.setDepartment(physics, "Phisics", ""); res.PastKept {
		t.Errorf("got %v, want a first value to apply to the past", res)
	}
	e.call(physics, "2026-05-10T00:00:00Z", 60)
	e.setDepartment(physics, "Biology", "")
	if res := e.setDepartment(physics, "Chemistry", ""); !res.PastKept {
		t.Errorf("got %v, want to be told that April keeps its department", res)
	}
	e.wantDepartments("03 Phisics 1; 04 Phisics 2; 05 Chemistry 3")
	wantText(t, "April", e.fieldsInStatement(physics, "2026-04", "2026-04"), "Phisics")
	wantText(t, "the spring", e.fieldsInStatement(physics, "2026-03", "2026-05"), "Phisics until 2026-04, Chemistry")

	// A start replaces the later values, also if today's stays.
	e.setDepartment(physics, "Chemistry", "2026-04")
	e.wantDepartments("03 Phisics 1; 04 Chemistry 2; 05 Chemistry 3")
	e.setDepartment(physics, "Physics", "2026-01")
	e.wantDepartments("03 Physics 1; 04 Physics 2; 05 Physics 3")

	// A value that follows a cleared one is not the first.
	e.setDepartment(physics, "", "")
	e.call(physics, "2026-06-10T00:00:00Z", 80)
	e.setDepartment(physics, "Optics", "")
	e.wantDepartments("03 Physics 1; 04 Physics 2; 05  3; 06 Optics 4")
}

func TestASubprojectKeepsTheDepartmentsThatItInherited(t *testing.T) {
	t.Parallel()
	e := funded(t)
	const lab = physics + "/lab"
	e.project(lab)
	e.setDepartment(physics, "Physics", "")
	e.call(lab, "2026-03-10T00:00:00Z", 20)
	e.call(lab, "2026-04-10T00:00:00Z", 40)
	e.setDepartment(physics, "Astronomy", "")
	e.call(lab, "2026-05-10T00:00:00Z", 60)
	e.setDepartment(lab, "Optics", "")
	const want = "03 Physics 1; 04 Astronomy 2; 05 Optics 3"
	e.wantDepartments(want)

	e.settle()
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: lab})
	e.project(lab)
	e.setDepartment(physics, "Biology", "2026-01")
	e.wantDepartments(want)
}

func TestFieldsOfFormat10BecomeFirstValues(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 10)
	e.pays(physics, "1000", "/account/physics")
	e.setDepartment(physics, "Biology", "")
	e.call(physics, "2026-03-10T00:00:00Z", 20)
	e.call(physics, "2026-04-10T00:00:00Z", 40)
	if res := e.setDepartment(physics, "Physics", ""); res.PastKept {
		t.Errorf("got %v, want no field of format 11", res)
	}
	e.Upgrade()
	e.wantDepartments("03 Physics 1; 04 Physics 2")
	e.setDepartment(physics, "Chemistry", "")
	e.wantDepartments("03 Physics 1; 04 Chemistry 2")
}

func TestInvalidStartsOfFields(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	fields := []*pb.ProjectField{{Name: "award", Value: "17"}}
	for _, req := range []*pb.ChangeProjectRequest{
		{Path: physics, Fields: fields, StartUnixNanos: startOf("2026-04")},
		{Path: physics, Fields: fields, StartUnixNanos: -1},
		{Path: physics, Title: new("Sun"), StartUnixNanos: startOf("2026-01")},
		{Path: physics, Archived: new(true), StartUnixNanos: startOf("2026-01")},
	} {
		if _, err := fsmtest.Do(e.Operator, project.Change, req); fault.KindOf(err) != fault.Invalid {
			t.Errorf("%v: got %v, want it to be invalid", req, err)
		}
	}
}

func TestTheHistoryOfFieldsIsBounded(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	change := func(months int) error {
		value := fmt.Sprint(months)
		_, err := fsmtest.Do(e.Operator, project.Change, &pb.ChangeProjectRequest{
			Path: physics, Fields: []*pb.ProjectField{{Name: "department", Value: value}, {Name: "award", Value: value}},
			StartUnixNanos: instant("2000-01-01T00:00:00Z").AddDate(0, months, 0).UnixNano(),
		})
		return err
	}
	for months := range 250 {
		if err := change(months); err != nil {
			t.Fatal(err)
		}
	}
	if err := change(250); fault.KindOf(err) != fault.Exhausted {
		t.Errorf("got %v, want the limit", err)
	}
	if err := change(100); err != nil {
		t.Errorf("got %v, want an earlier start to make room", err)
	}
}

// TestDepartmentsAgainstAModel compares random changes of a project and its subproject with a list of months for each.
func TestDepartmentsAgainstAModel(t *testing.T) {
	t.Parallel()
	const months = 6
	paths := []string{physics, physics + "/lab"}
	name := func(month int) string {
		return time.Date(2026, time.Month(4+month), 1, 0, 0, 0, 0, time.UTC).Format("2006-01")
	}
	for seed := range uint64(5) {
		draw := rand.New(rand.NewPCG(seed, 0))
		e := newEstate(t)
		e.project(paths[1])
		// The project has always had a department, so no change is a first value.
		e.setDepartment(physics, "A", "")
		own := [2][months]string{{"A", "A", "A", "A", "A", "A"}}
		for now := range months {
			e.at(name(now) + "-15T00:00:00Z")
			for range draw.IntN(4) {
				which, department := draw.IntN(2), []string{"", "A", "B", "C"}[draw.IntN(4)]
				from, start := now, ""
				if draw.IntN(3) == 0 {
					from = draw.IntN(now + 1)
					start = name(from)
				}
				e.setDepartment(paths[which], department, start)
				for month := from; month < months; month++ {
					own[which][month] = department
				}
			}
			for month := range now + 1 {
				want := own[1][month]
				if want == "" {
					want = own[0][month]
				}
				wantText(t, fmt.Sprint("seed ", seed, ": ", name(month), " in ", name(now)), e.fieldsInStatement(paths[1], name(month), name(month)), want)
			}
		}
	}
}
