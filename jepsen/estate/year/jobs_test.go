package year

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// An importedJob ran on the cluster "old", which reports by sacct files.
type importedJob struct {
	id             int
	project, user  string
	start          time.Time
	seconds, cores int64
}

// billing is the weight of the job: 100 for each core, and 25 for its memory.
func (j importedJob) billing() int64 { return 125 * j.cores }

func (j importedJob) billingSeconds() int64 { return j.billing() * j.seconds }

func (j importedJob) bill() bill { return bill{j.project, monthOf(j.start)} }

const importSacct = "acquired usage import sacct.txt --format sacct --resource /resource/hpc --plan basic --time-zone UTC"

func (y *year) writeSacct(jobs []importedJob) {
	const layout = "2006-01-02T15:04:05"
	var file strings.Builder
	file.WriteString("JobIDRaw|Cluster|Account|User|State|Submit|Start|End|Elapsed|Timelimit|AllocTRES\n")
	for _, j := range jobs {
		start, end := j.start.Format(layout), j.start.Add(time.Duration(j.seconds)*time.Second).Format(layout)
		elapsed := fmt.Sprintf("%02d:%02d:%02d", j.seconds/3600, j.seconds/60%60, j.seconds%60)
		fmt.Fprintf(&file, "%d|old|%s|%s|COMPLETED|%s|%s|%s|%s|05:00:00|billing=%d,cpu=%d\n",
			j.id, j.project, j.user, start, start, end, elapsed, j.billing(), j.cores)
	}
	y.write("sacct.txt", file.String())
}

// importJobs charges a month's sacct file, and then again, as a retried nightly job would.
func (y *year) importJobs(n int) {
	random := rand.New(rand.NewPCG(1, uint64(n)))
	for i := range y.jobsPerMonth {
		job := importedJob{id: n*y.jobsPerMonth + i, project: "physics", user: []string{"rosa", "games", "man"}[i%3]}
		if i%5 > 2 {
			job.project, job.user = "biology", "tomas"
		}
		job.start = y.month(n).Add(time.Duration(random.IntN(26*86400)) * time.Second)
		job.seconds, job.cores = 1+random.Int64N(4*3600), 1+random.Int64N(32)
		y.books.charge(job.bill(), job.billingSeconds())
		y.imported[n] = append(y.imported[n], job)
	}
	y.writeSacct(y.imported[n])
	for range 2 {
		y.run(importSacct)
	}
}

func (y *year) voidRunawayJob(n int) {
	closed, job := monthOf(y.month(n-1)), y.imported[n-1][0]
	y.t.Log("a job of", closed, "is voided")
	y.run("acquired usage void /resource/hpc --id %d-%d --reason runaway", job.id, job.start.Unix())
	y.books.correct(closed, monthOf(y.now), func() { y.books.billing[job.bill()] -= job.billingSeconds() })
}

// creditJobs follows docs/use/slurm-jobs.md: biology gets back a part of one job of the closed month, and then
// all of the job that was reported last.
func (y *year) creditJobs(n int) {
	closed, jobs := monthOf(y.month(n-1)), y.imported[n-1]
	job := jobs[len(jobs)-1]
	y.t.Log("jobs of", closed, "are credited")
	const refund, part = "acquired --context omar slurm refund %d --reason hung", 12_34
	y.run("acquired --context omar usage credit /project/biology %s --resource /resource/hpc --month %s --reason slow", amount(part), closed)
	y.wantOutput("^Refunded 1 run", refund, job.id)
	y.wantOutput("^Already refunded", refund, job.id)
	y.books.correct(closed, monthOf(y.now), func() {
		y.books.billing[job.bill()] -= job.billingSeconds()
		y.books.credits[job.bill()] += part
	})

	y.writeSacct([]importedJob{job})
	y.wantOutput(" 0 counted, 1 duplicate", importSacct+" --history --charge")
	y.login("tomas")
	y.wantOutput(fmt.Sprintf(`^%d +tomas .* refunded: hung$`, job.id), "acquired --context tomas slurm jobs --state refunded")
	y.wantOutput(fmt.Sprintf(`-%s .*slow|slow.* -%[1]s`, amount(part)), "acquired --context tomas usage statement /project/biology")
}

func (y *year) correctPrice(n int) {
	closed := monthOf(y.month(n - 1))
	y.t.Log("the price of", closed, "is corrected")
	y.run("acquired --context omar price correct /resource/hpc basic --metric billing --price 0.85 --month %s --apply --reason outage", closed)
	y.books.correct(closed, monthOf(y.now), func() { y.books.prices[closed] = 85 })
	y.priceCorrected = n
}
