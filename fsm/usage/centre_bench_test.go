//go:build !quick

package usage_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/command"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

var centreJobs = flag.Int("centre-jobs", 50_000, "the number of jobs in BenchmarkCentre")

const (
	centreUsers    = 3000
	centreProjects = 400
	centreDays     = 730
	// The busy project has 120,000 of five million jobs in the last month, and the wide one has wideUsers.
	busyProject, wideProject = 0, 1
	wideUsers                = 1500
	usualUsers               = 12
)

func centreProject(i int) string { return fmt.Sprint(physics, "/", i) }

// newSkewedCentre charges for the jobs of 2027 and 2028, which arrive once a week.
func newSkewedCentre(b *testing.B, jobs int) *bench {
	c := newBench(b)
	c.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: hpc})
	c.do(usage.PutPlan.Name, &pb.PutPlanRequest{Plan: hpcPlan("0.00001")})
	for i := range centreUsers {
		login := fmt.Sprint("user", i)
		c.do(acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/user/" + login}}}}})
		c.do(acl.SetUnixName.Name, &pb.SetUnixNameRequest{Principal: "/user/" + login, Name: login})
	}
	for i := range centreProjects {
		c.do(project.Create.Name, &pb.CreateProjectRequest{Path: centreProject(i), Manager: fmt.Sprint("/user/user", i)})
	}
	draw := rand.New(rand.NewPCG(1, 2))
	var waiting []*pb.UsageRecord
	for day := range centreDays {
		end := instant("2027-01-01T12:00:00Z").AddDate(0, 0, day)
		for ; c.sent < jobs*(day+1)/centreDays; c.sent++ {
			waiting = append(waiting, drawCentreJob(draw, c.sent, end.UnixNano(), day >= centreDays-30))
		}
		if end.Day()%7 == 1 || day == centreDays-1 {
			c.now = end.UnixNano()
			c.submitAndSettle(waiting)
			waiting = nil
		}
	}
	return c
}

func (m *bench) submitAndSettle(records []*pb.UsageRecord) {
	for len(records) > 0 {
		count := min(len(records), 1000)
		m.do(usage.Submit.Name, &pb.SubmitUsageRequest{Records: records[:count]})
		records = records[count:]
	}
	m.now += 2 * hour
	for range 40 {
		m.do(system.Tick.Name, &statev1.TickRequest{})
	}
}

func drawCentreJob(draw *rand.Rand, id int, end int64, isLastMonth bool) *pb.UsageRecord {
	skewed := func(n int) int { return draw.IntN(1 + draw.IntN(n)) }
	of := skewed(centreProjects)
	switch percent := draw.IntN(100); {
	case percent < 10:
		of = wideProject
	case percent < 20, isLastMonth && percent < 68:
		of = busyProject
	}
	user := (of*centreUsers/centreProjects + skewed(usualUsers)) % centreUsers
	if of == wideProject {
		user = draw.IntN(wideUsers) * centreUsers / wideUsers
	}
	minutes := 1 + draw.Int64N(600)
	return &pb.UsageRecord{
		Source: "slurm/hpc", Id: fmt.Sprint(id+1, "-1"), Project: centreProject(of), Resource: hpc, Plan: "basic",
		Instance: fmt.Sprint("partition", skewed(3)), Consumer: fmt.Sprint("user", user),
		StartUnixNanos: end - minutes*minute, EndUnixNanos: end,
		Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: fmt.Sprint(minutes * 60 * 16)}},
	}
}

// measureAnswer reports the CPU time for all pages of an answer. It logs their hash, with which the results
// of two commits can be compared.
func measureAnswer(b *testing.B, fetch func() ([]proto.Message, error)) {
	var pages []proto.Message
	var err error
	runtime.GC()
	began := cpu()
	for b.Loop() {
		pages, err = fetch()
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64((cpu()-began).Microseconds())/1000/float64(b.N), "cpu-ms")
	b.ReportMetric(float64(len(pages)), "pages")
	hash := sha256.New()
	for _, page := range pages {
		encoded, _ := proto.Marshal(page)
		hash.Write(encoded)
	}
	b.Logf("answer %.6x", hash.Sum(nil))
}

// BenchmarkCentre asks for the reports and statements of a centre in which a few projects and users have
// most of the jobs.
//
//	go test ./fsm/usage -run - -bench 'Centre$' -benchtime 3x -timeout 2h -centre-jobs 5000000
func BenchmarkCentre(b *testing.B) {
	v := newSkewedCentre(b, *centreJobs).machine.View(command.Caller{Principal: command.System})
	defer v.Close()
	year := instant("2028-01-01T00:00:00Z").UnixNano()
	month := instant("2028-12-01T00:00:00Z").UnixNano()
	end := instant("2029-01-01T00:00:00Z").UnixNano()
	for _, report := range []struct {
		name, project string
		from          int64
		by            []string
	}{
		{"year by project", "", year, []string{"project"}},
		{"year by consumer", "", year, []string{"consumer"}},
		{"year by person", "", year, []string{"person"}},
		{"year by month and project", "", year, []string{"month", "project"}},
		{"year by project and consumer", "", year, []string{"project", "consumer"}},
		{"year by instance", "", year, []string{"instance"}},
		{"month by day", "", month, []string{"day"}},
		{"busy month by day and consumer", centreProject(busyProject), month, []string{"day", "consumer"}},
		{"wide year by consumer", centreProject(wideProject), year, []string{"consumer"}},
	} {
		b.Run(report.name, func(b *testing.B) {
			measureAnswer(b, func() (pages []proto.Message, _ error) {
				req := &pb.UsageReportRequest{Project: report.project, By: report.by, FromUnixNanos: report.from, UntilUnixNanos: end, Limit: 1000}
				for {
					res, err := fsm.Ask(v, usage.Report, req)
					pages = append(pages, res)
					if res.GetCursor() == "" {
						return pages, err
					}
					req.Cursor = res.Cursor
				}
			})
		})
	}
	for of, name := range []string{busyProject: "busy", wideProject: "wide"} {
		b.Run(name+" yearly statement", func(b *testing.B) {
			measureAnswer(b, func() ([]proto.Message, error) {
				res, err := fsm.Ask(v, usage.Statement, &pb.UsageStatementRequest{Project: centreProject(of), MonthUnixNanos: year, LastMonthUnixNanos: month})
				return []proto.Message{res}, err
			})
		})
	}
}
