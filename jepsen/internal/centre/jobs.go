package centre

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
)

// A Job is a Slurm job that has ended.
type Job struct {
	// ID is the JobIDRaw. Array is 0 unless the job is a task of an array.
	ID, Array, Task int
	Project, User   int
	Partition       string
	Cores, GPUs     int64
	// The times are in seconds since 1970.
	Submit, Start, End int64
}

// FirstJobID is the id of the oldest job. The others follow without gaps.
const FirstJobID = 1_000_000

func (j Job) billing() int64 { return (j.Cores + 16*j.GPUs) * coreWeight }

// BillingSeconds returns the quantity that the job is charged for.
func (j Job) BillingSeconds() int64 { return j.billing() * (j.End - j.Start) }

// Record returns the record that the connector sends for the job.
func (j Job) Record() *pb.UsageRecord {
	run := sacct.Run{
		ID: sacct.ID(strconv.Itoa(j.ID), j.Submit), Cluster: Cluster, User: Login(j.User), Partition: j.Partition,
		State: "COMPLETED", Start: time.Unix(j.Start, 0), End: time.Unix(j.End, 0), Elapsed: j.End - j.Start,
		Resources: sacct.Resources{Billing: j.billing(), Cores: j.Cores, MemoryMiB: 4000 * j.Cores, GPUs: j.GPUs},
	}
	record := run.Record(ProjectPath(j.Project), Resource, Plan, nil)
	if j.Array != 0 {
		record.SlurmTask = fmt.Sprintf("%d_%d", j.Array, j.Task)
	}
	return record
}

// JobsByDay yields the last second of each day, and the jobs that ended on it, in that order.
func (c Centre) JobsByDay() iter.Seq2[time.Time, []Job] {
	return func(yield func(time.Time, []Job) bool) {
		source := &jobSource{Centre: c, random: rand.New(rand.NewPCG(1, 2)), nextID: FirstJobID}
		for n := range c.Days {
			jobs := source.drawDay(n)
			if !yield(time.Unix(source.lastSecond, 0).UTC(), jobs) {
				return
			}
		}
	}
}

// jobSource draws the jobs of one day after another.
type jobSource struct {
	Centre
	random *rand.Rand
	nextID int
	// The jobs of the current day end between these.
	firstSecond, lastSecond int64
}

// share returns the size of part n, if a total is divided evenly.
func share(total, parts, n int) int { return total*(n+1)/parts - total*n/parts }

func (s *jobSource) drawDay(n int) []Job {
	date := s.firstDay().AddDate(0, 0, n)
	s.firstSecond = date.Unix()
	s.lastSecond = min(date.Add(day).Unix()-1, s.End.Unix())
	total := share(s.Jobs, s.Days, n)
	busy := total / 10
	if !date.Before(s.BusyMonth()) {
		daysInMonth := startOfMonth(date).AddDate(0, 1, -1).Day()
		busy = share(s.BusyJobs(), daysInMonth, date.Day()-1)
	}

	jobs := make([]Job, 0, total)
	if date.Day() == 10 { // once a month, a single array takes the whole day
		jobs = s.appendSubmission(jobs, Busy, busy)
	}
	for len(jobs) < busy {
		jobs = s.appendSubmission(jobs, Busy, s.drawTaskCount(busy-len(jobs)))
	}
	for len(jobs) < total {
		jobs = s.appendSubmission(jobs, s.drawProject(), s.drawTaskCount(total-len(jobs)))
	}
	slices.SortFunc(jobs, func(a, b Job) int { return cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.ID, b.ID)) })
	return jobs
}

// skewed draws a number below n. The lowest tenth gets a third of the draws.
func (s *jobSource) skewed(n int) int { return s.random.IntN(1 + s.random.IntN(n)) }

// drawProject never returns Busy.
func (s *jobSource) drawProject() int {
	if s.random.IntN(10) == 0 {
		return Wide
	}
	const firstLab = Wide + 1
	return firstLab + s.skewed(s.Projects-firstLab)
}

// drawTaskCount makes one submission in 25 an array, so that about half of all jobs are tasks.
func (s *jobSource) drawTaskCount(limit int) int {
	if s.random.IntN(25) > 0 {
		return 1
	}
	return min(2+s.skewed(100), limit)
}

var (
	partitions = []string{"cpu", "short", "gpu", "bigmem"}
	// timeLimits are in seconds.
	timeLimits = []int64{600, 3600, 4 * 3600, 24 * 3600, 72 * 3600}
)

// appendSubmission appends a single job, or the tasks of an array.
func (s *jobSource) appendSubmission(jobs []Job, project, tasks int) []Job {
	job := Job{
		Project: project, User: s.Member(project, s.skewed(s.memberCount(project))),
		Partition: partitions[s.skewed(len(partitions))], Cores: 1 << s.skewed(8),
	}
	if job.Partition == "gpu" {
		job.GPUs = 1 << s.skewed(3)
	}
	if tasks > 1 {
		job.Array = s.nextID
	}
	limit := timeLimits[s.skewed(len(timeLimits))]
	job.Submit = s.firstSecond - limit - s.random.Int64N(3600)
	for task := range tasks {
		job.ID = s.nextID + (task+1)%tasks // Slurm gives the array's own id to its last task
		job.Task = task
		job.End = s.firstSecond + s.random.Int64N(s.lastSecond-s.firstSecond+1)
		job.Start = job.End - 1 - s.random.Int64N(limit)
		jobs = append(jobs, job)
	}
	s.nextID += tasks
	return jobs
}
