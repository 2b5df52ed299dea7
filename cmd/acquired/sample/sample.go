// Package sample generates the centre of "acquired agent --dev --sample".
//
// The centre's past is a log of ordinary commands with past times, so its books, statements, requests
// and audit log are what a real year would have left. All dates are relative to the present, and the
// random numbers have a fixed seed.
package sample

import "time"

// Connector is the workload that reports the Slurm jobs.
const Connector = "/workload/slurm"

// Worker is the workload that may run the jobs of acquired's own queue.
const Worker = "/workload/worker"

// WorkerCores and WorkerMemoryGiB are the size of a worker that any of the sample's jobs fits.
const WorkerCores, WorkerMemoryGiB = 16, 16

const (
	asset   = "SU"
	pool    = "/account/centre/pool/hpc"
	revenue = "/account/centre/revenue/hpc"

	hpc     = "/resource/hpc"
	cloud   = "/resource/cloud"
	storage = "/resource/storage"
	queue   = "/queue/short"

	slurmCluster = "aurora"
	slurmPlan    = "slurm"
	meter        = "/workload/cloud"

	day = 24 * time.Hour
)

// A Login is a person to try the centre as.
type Login struct{ Role, Principal string }

// Logins returns one for each role.
func Logins() []Login {
	return []Login{
		{"member", member.path()}, {"manager", manager.path()}, {"admin", admin.path()}, {"director", director.path()},
	}
}
