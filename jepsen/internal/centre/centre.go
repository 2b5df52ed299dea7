// Package centre generates a computing centre in which a few projects and users run most of the jobs.
// Its tests measure a real node that serves the centre: see "make bench-centre".
//
// The centre's past is a log of ordinary commands, applied to the state machine in virtual time. The
// random numbers have a fixed seed, so a Centre always yields the same jobs.
package centre

import (
	"fmt"
	"time"
)

// A Centre describes what to generate.
type Centre struct {
	Jobs, Users, Projects int
	// Days is the length of the history. It must include all of BusyMonth.
	Days int
	// End is the end of the history.
	End time.Time
}

// Large returns a centre with 3,000 users and 400 projects, whose two years end now.
func Large(jobs int) Centre {
	return Centre{Jobs: jobs, Users: 3000, Projects: 400, Days: 730, End: time.Now().UTC().Truncate(time.Second)}
}

// The numbers of the two extreme projects. Busy runs BusyJobs a month, and half of all users are members of Wide.
const (
	Busy = iota
	Wide
)

// The principals that are not members of projects.
const (
	Admin     = "/user/admin"
	Auditor   = "/user/auditor"
	Connector = "/workload/slurm"
	operator  = "/user/operator"
)

// The Slurm cluster, as "slurm init" sets it up.
const (
	Cluster  = "hpc"
	Resource = "/resource/hpc"
	Plan     = "basic"
	Pool     = "/account/centre/pool/hpc"
	Revenue  = "/account/centre/revenue/hpc"
	// BillingPerUnit is how many billing-seconds cost 1 EUR.
	BillingPerUnit = 3600 * coreWeight

	asset      = "EUR"
	coreWeight = 100
)

const (
	day = 24 * time.Hour
	// labSize is the number of members of each project other than Wide.
	labSize = 12
)

// ProjectPath returns the path of the project with a number.
func ProjectPath(project int) string { return "/project/" + Account(project) }

// Account returns the Slurm account of the project with a number.
func Account(project int) string {
	switch project {
	case Busy:
		return "busy"
	case Wide:
		return "wide"
	}
	return fmt.Sprintf("lab%03d", project)
}

// UserPath returns the path of the user with a number.
func UserPath(user int) string { return "/user/uni/" + Login(user) }

// Login returns the Unix name of the user with a number.
func Login(user int) string { return fmt.Sprintf("user%04d", user) }

// Member returns the user who is the nth member of a project. Member 0 is the manager.
func (c Centre) Member(project, n int) int {
	if project == Wide {
		return c.Users - 1 - 2*n
	}
	return (project*c.Users/c.Projects + n) % c.Users
}

func (c Centre) memberCount(project int) int {
	if project == Wide {
		return c.Users / 2
	}
	return labSize
}

// BusyMonth returns the start of the last complete month. Busy keeps its pace from then on.
func (c Centre) BusyMonth() time.Time { return startOfMonth(c.End).AddDate(0, -1, 0) }

// BusyJobs returns how many jobs Busy has in BusyMonth: 120,000 of five million.
func (c Centre) BusyJobs() int { return c.Jobs * 24 / 1000 }

func (c Centre) firstDay() time.Time { return c.End.Truncate(day).AddDate(0, 0, 1-c.Days) }

func startOfMonth(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC)
}
