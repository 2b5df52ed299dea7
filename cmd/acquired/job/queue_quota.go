package job

import (
	"maps"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

const countingHelp = `

With --count-cores and the other --count flags, running jobs count against the quotas for a resource
(quota set). A job then needs a project. It is refused if it exceeds a quota on its own, and otherwise
waits for room. In change-queue, an empty value stops the counting.`

// withCountingFlags adds the flags that create-queue and change-queue have for quotas.
func withCountingFlags(flags map[string]string) map[string]string {
	maps.Copy(flags, map[string]string{
		"count-cores":  "count the cores of running jobs against the quotas for this resource",
		"count-memory": "count the memory of running jobs against the quotas for this resource",
		"count-gpus":   "count the GPUs of running jobs against the quotas for this resource",
		"count-jobs":   "count the number of running jobs against the quotas for this resource",
	})
	return flags
}

// describeCounting returns a text such as "cores=/resource/cloud", or "" if the queue counts nothing.
func describeCounting(q *pb.QueueDescription) string {
	var parts []string
	resources := []string{q.CountCores, q.CountMemory, q.CountGpus, q.CountJobs}
	for i, name := range []string{"cores", "memory", "gpus", "jobs"} {
		if resources[i] != "" {
			parts = append(parts, name+"="+cli.Printable(resources[i]))
		}
	}
	return strings.Join(parts, ",")
}
