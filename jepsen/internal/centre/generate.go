package centre

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"acquired/fsm"
	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
	"acquired/server/store/snapshotfile"
)

// WriteBackup generates the centre, and saves it in a file that any cluster can restore. It calls
// progress at the start of each month.
func (c Centre) WriteBackup(file string, progress func(month time.Time)) error {
	dir, err := os.MkdirTemp(filepath.Dir(file), "state-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	state, err := engine.Open(engine.Config{Dir: dir, CacheBytes: 2 << 30, MemTableBytes: 128 << 20})
	if err != nil {
		return err
	}
	machine := fsm.New(state)
	g := &generator{Centre: c, log: &log{machine: machine}}
	g.writeHistory(progress)
	position := machine.Position()
	machine.Close()
	if err := errors.Join(g.err, state.Close()); err != nil {
		return err
	}
	return writeArchive(file, dir, position)
}

func writeArchive(file, dir string, at fsm.Position) error {
	files, err := snapshotfile.Files(dir)
	if err != nil {
		return err
	}
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	manifest := snapshotfile.Manifest{
		Version: "generated", Cluster: "generated", Node: "node1", Files: files,
		Index: at.Index, Term: at.Term, Hash: at.Hash.String(), StateFormat: at.Format, UnixNanos: at.Time,
	}
	return errors.Join(snapshotfile.Write(out, manifest, dir), out.Close())
}

type generator struct {
	Centre
	*log
	uncharged []Job
}

func (g *generator) writeHistory(progress func(month time.Time)) {
	g.now = g.firstDay().Add(-7 * day)
	g.setUp()
	costs := g.costsByAwardYear()
	granted := 0
	for evening, jobs := range g.JobsByDay() {
		if g.err != nil {
			return
		}
		if evening.Day() == 1 {
			progress(evening)
		}
		if g.awardYearOf(evening) == granted {
			g.grantAllocations(granted, costs[granted])
			granted++
		}
		g.chargeDay(evening, jobs)
		if !evening.Before(g.BusyMonth()) {
			g.reportSizes()
		}
	}
	g.makeRequests()
}

const (
	recordsPerCall = 1000
	// busyJobsPerRound is how many jobs of Busy one payment covers, from BusyMonth on.
	busyJobsPerRound = 25
)

// chargeDay stands in for the connector. Two years of rounds every 30 seconds would take hours to
// apply, so jobs are charged once a week. From BusyMonth on they are charged every evening, and those
// of Busy throughout the day.
func (g *generator) chargeDay(evening time.Time, jobs []Job) {
	isRecent := !evening.Before(g.BusyMonth())
	var busy []Job
	for _, job := range jobs {
		if isRecent && job.Project == Busy {
			busy = append(busy, job)
		} else {
			g.uncharged = append(g.uncharged, job)
		}
	}
	for round := range slices.Chunk(busy, busyJobsPerRound) {
		g.advanceTo(time.Unix(round[len(round)-1].End, 0))
		g.charge(round)
	}

	g.advanceTo(evening)
	endsMonth := evening.Add(day).Day() == 1
	if !isRecent && !endsMonth && evening.Weekday() != time.Sunday {
		return
	}
	slices.SortStableFunc(g.uncharged, func(a, b Job) int { return cmp.Compare(a.Project, b.Project) })
	for batch := range slices.Chunk(g.uncharged, recordsPerCall) {
		g.charge(batch)
	}
	g.uncharged = nil
}

func (g *generator) charge(jobs []Job) {
	req := g.AllowRequest(g.now)
	for _, job := range jobs {
		req.Records = append(req.Records, job.Record())
	}
	res := apply(g.log, Connector, billing.Allow, req)
	g.checkCounted(req.Records, res.GetResults())
}

func (g *generator) checkCounted(records []*pb.UsageRecord, results []*pb.UsageResult) {
	for i, result := range results {
		if result.State != "counted" {
			g.fail("record "+records[i].Id, fmt.Errorf("%s: %s", result.State, result.Reason))
		}
	}
}

// AllowRequest returns the fields that all of the connector's calls of Allow have.
func (c Centre) AllowRequest(now time.Time) *pb.AllowRequest {
	return &pb.AllowRequest{
		Resource: Resource, Plan: Plan, Measure: "billing", Cluster: Cluster, Connector: "head/1", Mode: "enforce",
		Position: &pb.ConnectorPosition{
			SinceUnixNanos: c.firstDay().UnixNano(), UntilUnixNanos: now.UnixNano(), RescannedUnixNanos: now.UnixNano(),
		},
	}
}
