package sample

import (
	"context"
	"strconv"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
)

// queuedJob is a job that waits or runs for as long as the sample does.
type queuedJob struct {
	project      string
	user         person
	cores, hours uint64
	// reason is why it waits, or empty if it runs.
	reason string
}

func (j queuedJob) quantity() uint64 { return j.cores * j.hours * 3600 }

// Slurm stands in for the connector of the sample's cluster, whose queue never moves.
type Slurm struct {
	client *client.Client
	jobs   []queuedJob
	// funds has the core-seconds that each project's jobs can use, as of the last report.
	funds map[string]uint64
}

// NewSlurm returns a stand-in that calls as Connector.
func NewSlurm(c *client.Client) *Slurm {
	return &Slurm{client: c, jobs: []queuedJob{
		{"climate", member, 128, 24, ""},
		{"climate", deputy, 256, 24, ""},
		{"physics", "Hannah Lindqvist", 512, 48, ""},
		{"catalysis", "Nadia Haddad", 192, 24, ""},
		{"glaciers", member, 64, 12, "Priority"},
		{"galaxies", "Rafael Moreno", 1024, 24, "Resources"},
		{"climate", member, 1024, 72, "Resources"},
		{"genomics", "Amara Diallo", 96, 48, "Priority"},
	}}
}

// KeepReporting reports every 15 seconds until ctx is done. It ignores errors, because the console shows that the
// connector has stopped reporting.
func (s *Slurm) KeepReporting(ctx context.Context) {
	ticker := time.NewTicker(15 * time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			_ = s.Report(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Report reserves money for the running jobs, and reports the queue. A job that its project cannot pay for is reported
// as waiting for funds, until the project gets more.
func (s *Slurm) Report(ctx context.Context) error {
	now := time.Now()
	// The first report reserves twice, because reserve needs the funds from an earlier call to tell which jobs lack
	// them.
	if s.funds == nil {
		if err := s.reserve(ctx, now); err != nil {
			return err
		}
	}
	if err := s.reserve(ctx, now); err != nil {
		return err
	}
	req := &pb.ReportQueueRequest{Resource: hpc, Connector: newAllowRequest(now).Connector, ReadUnixNanos: now.UnixNano(), Last: true}
	for i, j := range s.jobs {
		submitted := now.Truncate(6 * time.Hour).Add(-time.Duration(len(s.jobs)-i) * 37 * time.Minute)
		queued := &pb.QueuedJob{
			Id: queuedID(i), Record: sacct.ID(queuedID(i), submitted.Unix()), Project: "/project/" + j.project, Account: j.project,
			User: j.user.login(), Partition: "cpu", State: "PENDING", Reason: j.reason, Cores: j.cores, MemoryMib: j.cores * mebibytesPerCore,
			TimeLimitSeconds: j.hours * 3600, SubmitUnixNanos: submitted.UnixNano(), Quantity: j.quantity(),
		}
		switch {
		case j.reason == "":
			queued.State, queued.StartUnixNanos = "RUNNING", submitted.Add(4*time.Minute).UnixNano()
		case s.lacksFunds(j):
			queued.Reason, queued.ShortOf = "AssocGrpBillingMinutes", "project"
		}
		req.Jobs = append(req.Jobs, queued)
	}
	_, err := s.client.Usage.ReportQueue(ctx, req)
	return err
}

func queuedID(i int) string { return strconv.Itoa(firstJobID + 10_000 + i) }

// running returns the core-seconds that a project's running jobs use if they all reach their time limits.
func (s *Slurm) running(project string) (quantity uint64) {
	for _, j := range s.jobs {
		if j.project == project && j.reason == "" {
			quantity += j.quantity()
		}
	}
	return quantity
}

func (s *Slurm) lacksFunds(j queuedJob) bool {
	funds, known := s.funds[j.project]
	return known && j.reason != "" && funds < s.running(j.project)+j.quantity()
}

func (s *Slurm) reserve(ctx context.Context, now time.Time) error {
	req, all := newAllowRequest(now), groups()
	for _, g := range all {
		running := s.running(g.name)
		size := &pb.AllowanceSize{Project: g.path(), Want: running, Keep: running, Running: running}
		for i, j := range s.jobs {
			if j.project == g.name && s.lacksFunds(j) {
				size.WaitingJobs++
				size.Waiting += j.quantity()
				size.Jobs = append(size.Jobs, &pb.WaitingJob{Id: queuedID(i), User: j.user.login(), Project: g.path(), Quantity: j.quantity()})
			}
		}
		req.Sizes = append(req.Sizes, size)
	}
	res, err := s.client.Usage.Allow(ctx, req)
	if err != nil {
		return err
	}
	s.funds = make(map[string]uint64)
	for i, state := range res.Allowances {
		s.funds[all[i].name] = state.Funds
	}
	return nil
}
