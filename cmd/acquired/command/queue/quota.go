package queue

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/bucket"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const countingHelp = `

With --count-cores and the other --count flags, running jobs count against the quotas for a resource
(quota set). A job then needs a project. It is refused if it exceeds a quota on its own, and otherwise
waits for room. In queue change, an empty value stops the counting.`

// withCountingFlags adds the flags that create and change have for quotas.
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

// maxNamedQuotas is how many resources warnOfUncountedQuotas names.
const maxNamedQuotas = 10

// warnOfUncountedQuotas returns a warning that names the resources whose quotas will not limit the new queue's jobs,
// or "". It covers only the quotas that the caller may see, and leaves out storage and pools of numbered units (such
// as ports), because no queue can count those.
func warnOfUncountedQuotas(ctx context.Context, c *client.Client, q *pb.CreateQueueRequest) string {
	var uncounted []string
	ofProjects := sync.OnceValue(func() []*pb.ClaimLimit { return quotasOfProjects(ctx, c) })
	for page, err := range client.Pages(ctx, c.Claim.Resources, &pb.ResourcesRequest{Limit: 1000}) {
		if err != nil {
			break
		}
		for _, r := range page.Resources {
			resource := path.Path(r.Path)
			isCounted := slices.ContainsFunc([]string{q.CountCores, q.CountMemory, q.CountGpus, q.CountJobs},
				func(counted string) bool { return resource.Covers(path.Path(counted)) })
			isCountable := len(r.Ranges) == 0 && !bucket.Resource.Covers(resource)
			if isCountable && !isCounted && len(uncounted) <= maxNamedQuotas && hasQuota(ctx, c, r.Path, ofProjects) {
				uncounted = append(uncounted, r.Path)
			}
		}
	}
	if len(uncounted) == 0 {
		return ""
	}
	if len(uncounted) > maxNamedQuotas {
		uncounted[maxNamedQuotas] = "and others"
	}
	return "jobs in " + q.Path + " do not count against the quotas for " + strings.Join(uncounted, ", ") +
		": if they should, use acquired queue change with --count-cores, --count-memory, --count-gpus or --count-jobs"
}

// hasQuota reports whether a quota is set for a resource. An administrator may lack Read on the resource, so if the
// lookup is denied, it searches the quotas that ofProjects returns instead.
func hasQuota(ctx context.Context, c *client.Client, resource string, ofProjects func() []*pb.ClaimLimit) bool {
	res, err := c.Claim.Limits(ctx, &pb.LimitsRequest{Resource: resource, Limit: 1000})
	quotas := res.GetLimits()
	if errors.Is(err, fault.Denied) {
		quotas = ofProjects()
	}
	return slices.ContainsFunc(quotas, func(l *pb.ClaimLimit) bool {
		// A quota without any digit is unset or "unlimited".
		hasNumber := strings.ContainsAny(l.Total+l.EachProject+l.EachPrincipal+l.Largest, "0123456789")
		return l.Resource == resource && (hasNumber || len(l.Principals) > 0)
	})
}

// quotasOfProjects returns the quotas that the caller may read: the defaults, and those of the first 1000 projects.
func quotasOfProjects(ctx context.Context, c *client.Client) (quotas []*pb.ClaimLimit) {
	listed, _ := c.Project.Projects(ctx, &pb.ProjectsRequest{Limit: 1000})
	projects := cli.Described(listed.GetProjects(), (*pb.ProjectDescription).GetPath)
	for _, project := range append(projects, "/project") {
		res, _ := c.Claim.Limits(ctx, &pb.LimitsRequest{Project: project, Limit: 1000})
		quotas = append(quotas, res.GetLimits()...)
	}
	return quotas
}
