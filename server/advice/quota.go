package advice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/path"
	"acquired/fsm/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/server/provision"
)

// maxNamedQueues is how many queues a warning names.
const maxNamedQueues = 5

// QuotaClients are the services that Quota asks.
type QuotaClients struct {
	Claim pb.ClaimClient
	Job   pb.JobClient
	Usage pb.UsageClient
}

// Quota returns a warning if there are jobs that a new quota seems meant for and does not count, or "".
func Quota(ctx context.Context, c QuotaClients, set *pb.SetLimitRequest) string {
	resource, err := path.Parse(set.Resource)
	limits := []string{set.Total, set.EachProject, set.EachPrincipal, set.Largest}
	if err != nil || bucket.Resource.Covers(resource) || !slices.ContainsFunc(limits, isRestrictive) {
		return ""
	}
	var warnings []string
	if hasSlurm(ctx, c.Usage, resource) {
		warnings = append(warnings, "Slurm jobs do not count against this quota: limit them with an allocation, or with GrpTRES in sacctmgr")
	}
	dimension := dimensionOf(ctx, c.Claim, resource)
	if queues := uncountedQueues(ctx, c.Job, resource, dimension); len(queues) > 0 {
		warnings = append(warnings, describeUncounted(queues, resource, cmp.Or(dimension, "cores")))
	}
	return strings.Join(warnings, "; ")
}

func isRestrictive(limit string) bool { return limit != "" && limit != "none" && limit != "unlimited" }

func hasSlurm(ctx context.Context, c pb.UsageClient, resource path.Path) bool {
	res, _ := c.Plans(ctx, &pb.PlansRequest{Resource: string(resource)})
	isOfSlurm := func(m *pb.UsageMetric) bool { return m.Name == provision.SlurmMeasure }
	return slices.ContainsFunc(res.GetPlans(), func(p *pb.UsagePlan) bool { return slices.ContainsFunc(p.Metrics, isOfSlurm) })
}

// dimensionsByWord maps the usual units and names of resources to the --count flags of a queue.
var dimensionsByWord = map[string]string{
	"core": "cores", "millicore": "cores", "cpu": "cores", "vcpu": "cores",
	"memory": "memory", "mem": "memory", "ram": "memory",
	"gpu": "gpus", "job": "jobs",
}

// dimensionOf returns what a resource's unit or name suggests to count of a job, or "".
func dimensionOf(ctx context.Context, c pb.ClaimClient, resource path.Path) string {
	var in unit.Unit
	res, _ := c.Resources(ctx, &pb.ResourcesRequest{Under: string(resource), Limit: 1})
	if found := res.GetResources(); len(found) > 0 {
		in = unit.Unit(found[0].Unit)
	}
	lookUp := func(word string) string { return dimensionsByWord[strings.TrimSuffix(strings.ToLower(word), "s")] }
	return cmp.Or(lookUp(string(in)), lookUp(resource.Base()))
}

func uncountedQueues(ctx context.Context, c pb.JobClient, resource path.Path, dimension string) (queues []string) {
	req := &pb.QueuesRequest{Limit: 1000}
	for {
		res, _ := c.Queues(ctx, req)
		for _, q := range res.GetQueues() {
			if isUncounted(q, resource, dimension) {
				queues = append(queues, q.Path)
			}
		}
		req.Cursor = res.GetCursor()
		if req.Cursor == "" {
			return queues
		}
	}
}

// isUncounted reports whether a queue ignores a resource, although it has its prices from it, or
// counts the resource's dimension nowhere.
func isUncounted(q *pb.QueueDescription, resource path.Path, dimension string) bool {
	counted := map[string]string{"cores": q.CountCores, "memory": q.CountMemory, "gpus": q.CountGpus, "jobs": q.CountJobs}
	for _, against := range counted {
		if resource.Covers(path.Path(against)) {
			return false
		}
	}
	pricesQueue := resource.Covers(path.Path(q.Resource))
	return !q.Audit && (pricesQueue || dimension != "" && counted[dimension] == "")
}

func describeUncounted(queues []string, resource path.Path, dimension string) string {
	named := strings.Join(queues[:min(len(queues), maxNamedQueues)], ", ")
	if len(queues) > maxNamedQueues {
		named += fmt.Sprintf(" and %d more", len(queues)-maxNamedQueues)
	}
	queue := "QUEUE"
	if len(queues) == 1 {
		queue = queues[0]
	}
	return fmt.Sprintf("jobs submitted to %s do not count against this quota: to count them, run \"acquired job change-queue %s --count-%s %s\"",
		named, queue, dimension, resource)
}
