package advice

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/path"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/provision"
)

// maxNamedQueues is how many queues a warning names.
const maxNamedQueues = 5

// maxResources is how many resources are searched for a Slurm cluster.
const maxResources = 200

// QuotaClients are the services that Quota asks.
type QuotaClients struct {
	Claim pb.ClaimClient
	Job   pb.JobClient
	Usage pb.UsageClient
}

// Quota returns a warning if a new quota seems to be meant for jobs that do not count against it. Otherwise it returns
// "". Slurm jobs never count, and a built-in queue counts its jobs only against the resources that it names.
func Quota(ctx context.Context, c QuotaClients, set *pb.SetLimitRequest) string {
	resource, err := path.Parse(set.Resource)
	limits := []string{set.Total, set.EachProject, set.EachPrincipal, set.Largest}
	if err != nil || bucket.Resource.Covers(resource) || !slices.ContainsFunc(limits, isRestrictive) {
		return ""
	}
	var warnings []string
	dimension := dimensionOf(ctx, c.Claim, resource)
	uncounted := uncountedQueues(ctx, c.Job, resource, dimension)
	for _, explanation := range slices.Sorted(maps.Keys(uncounted)) {
		warnings = append(warnings, describeUncounted(uncounted[explanation], explanation))
	}
	warnings = warnings[:min(len(warnings), maxNamedQueues)]
	if hasSlurm(ctx, c.Usage, string(resource)) || dimension != "" && hasAnySlurm(ctx, c) {
		warnings = append(warnings, "Slurm jobs do not count against this quota: limit them with an allocation, or with GrpTRES in sacctmgr")
	}
	return strings.Join(warnings, "; ")
}

func isRestrictive(limit string) bool { return limit != "" && limit != "none" && limit != "unlimited" }

func hasAnySlurm(ctx context.Context, c QuotaClients) bool {
	res, _ := c.Claim.Resources(ctx, &pb.ResourcesRequest{Limit: maxResources})
	return slices.ContainsFunc(res.GetResources(), func(r *pb.ClaimResource) bool { return hasSlurm(ctx, c.Usage, r.Path) })
}

func hasSlurm(ctx context.Context, c pb.UsageClient, resource string) bool {
	res, _ := c.Plans(ctx, &pb.PlansRequest{Resource: resource})
	isOfSlurm := func(m *pb.UsageMetric) bool { return m.Name == provision.SlurmMeasure }
	return slices.ContainsFunc(res.GetPlans(), func(p *pb.UsagePlan) bool { return slices.ContainsFunc(p.Metrics, isOfSlurm) })
}

// dimensionsByWord maps the usual units and names of resources to the --count flags of a queue.
var dimensionsByWord = map[string]string{
	"core": "cores", "millicore": "cores", "cpu": "cores", "vcpu": "cores",
	"memory": "memory", "mem": "memory", "ram": "memory",
	"gpu": "gpus", "job": "jobs",
}

// dimensionOf guesses from a resource's unit or name which aspect of a job the resource limits: "cores", "memory",
// "gpus" or "jobs". It returns "" if neither suggests one.
func dimensionOf(ctx context.Context, c pb.ClaimClient, resource path.Path) string {
	var resourceUnit unit.Unit
	res, _ := c.Resources(ctx, &pb.ResourcesRequest{Under: string(resource), Limit: 1})
	if found := res.GetResources(); len(found) > 0 {
		resourceUnit = unit.Unit(found[0].Unit)
	}
	lookUp := func(word string) string { return dimensionsByWord[strings.TrimSuffix(strings.ToLower(word), "s")] }
	return cmp.Or(lookUp(string(resourceUnit)), lookUp(resource.Base()))
}

// uncountedQueues returns the paths of the queues that ignore a quota, grouped by the explanation for the user.
func uncountedQueues(ctx context.Context, c pb.JobClient, resource path.Path, dimension string) map[string][]string {
	queues := make(map[string][]string)
	for _, q := range listQueues(ctx, c) {
		if explanation := explainUncounted(q, resource, dimension); explanation != "" {
			queues[explanation] = append(queues[explanation], q.Path)
		}
	}
	return queues
}

// listQueues returns the queues that the caller can see.
func listQueues(ctx context.Context, c pb.JobClient) (queues []*pb.QueueDescription) {
	req := &pb.QueuesRequest{Limit: 1000}
	for {
		res, _ := c.Queues(ctx, req)
		queues = append(queues, res.GetQueues()...)
		req.Cursor = res.GetCursor()
		if req.Cursor == "" {
			return queues
		}
	}
}

// countsJobs reports whether a queue counts its running jobs against the quotas for a resource.
func countsJobs(q *pb.QueueDescription, resource path.Path) bool {
	counted := []string{q.CountCores, q.CountMemory, q.CountGpus, q.CountJobs}
	return slices.ContainsFunc(counted, func(against string) bool { return resource.Covers(path.Path(against)) })
}

// explainUncounted returns an explanation if a queue ignores a quota that seems to be meant for it, or "". It suggests
// a command only if the command would not replace a resource that the queue already counts against, and the meaning of
// the quota does not have to be guessed.
func explainUncounted(q *pb.QueueDescription, resource path.Path, dimension string) string {
	counted := map[string]string{"cores": q.CountCores, "memory": q.CountMemory, "gpus": q.CountGpus, "jobs": q.CountJobs}
	pricesQueue := resource.Covers(path.Path(q.Resource))
	likely := cmp.Or(dimension, "cores")
	switch {
	case q.Audit || countsJobs(q, resource) || !pricesQueue && dimension == "":
		return ""
	case counted[likely] != "":
		return fmt.Sprintf("the quotas for %s limit their %s", counted[likely], likely)
	case pricesQueue && (dimension == "" || q.GetBrokered()):
		return `only brokered jobs do, as one each (see "acquired queue change --help")`
	}
	return fmt.Sprintf(`to count them in all projects, and refuse jobs without a project, run "acquired queue change QUEUE --count-%s %s"`, dimension, resource)
}

func describeUncounted(queues []string, explanation string) string {
	named := strings.Join(queues[:min(len(queues), maxNamedQueues)], ", ")
	if len(queues) > maxNamedQueues {
		named += fmt.Sprintf(" and %d more", len(queues)-maxNamedQueues)
	}
	if len(queues) == 1 {
		explanation = strings.Replace(explanation, " QUEUE ", " "+named+" ", 1)
	}
	return fmt.Sprintf("jobs submitted to %s do not count against this quota: %s", named, explanation)
}
