package console

import (
	"cmp"
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file checks the systems that the cluster is connected to: identity sources, notification destinations and Slurm
// connectors. It also looks for resources with failed usage records. An allowance is the money that is reserved for a
// project's jobs on one Slurm cluster. The allowance also records when that cluster's connector was last heard from.

// health is the state of what the cluster is connected to, as far as the user may see it.
type health struct {
	Sources      []*pb.SourceStatus
	Connectors   []connector
	Destinations []*pb.NotificationDestination
	// Failing are the resources with failed usage records, and Unread counts those that were not checked.
	Failing []string
	Unread  int
}

// connector is the program that connects a resource to a scheduler.
type connector struct {
	Resource    string
	HeardFrom   int64
	Silent      bool
	WaitingJobs uint64
}

const (
	// connectorSilence is how long a connector may be silent before it is flagged.
	connectorSilence = 10 * time.Minute
	// checkedResources limits the resources that are checked for failed records.
	checkedResources = 200
)

// check fills in h. It calls findConnectors, which is checkConnectors or pollConnectors, for the connectors.
func (h *health) check(v *visit, findConnectors func(*visit) error) error {
	sources, err := pb.NewSourceClient(v.Caller).List(v.Context(), &pb.SourcesRequest{})
	if err != nil && !isHidden(err) {
		return err
	}
	destinations, err := pb.NewNotifyClient(v.Caller).Destinations(v.Context(), &pb.DestinationsRequest{})
	if err != nil && !isHidden(err) {
		return err
	}
	h.Sources, h.Destinations = sources.GetSources(), destinations.GetDestinations()
	if err := findConnectors(v); err != nil && !isHidden(err) {
		return err
	}
	resources, err := fetchAll("resources", v.resourcesUnder(""))
	if err != nil && !isHidden(err) {
		return err
	}
	h.Unread = max(0, len(resources)-checkedResources)
	for _, r := range resources[:len(resources)-h.Unread] {
		switch failed, _, err := v.failedUsage(r.Path)("", 1); {
		case isHidden(err):
			h.Unread++
		case err != nil:
			return err
		case len(failed) > 0:
			h.Failing = append(h.Failing, r.Path)
		}
	}
	return nil
}

func (v *visit) allowancesOf(project string) fetchFunc[*pb.Allowance] {
	return func(cursor string, limit uint32) ([]*pb.Allowance, string, error) {
		res, err := v.usage.Allowances(v.Context(), &pb.AllowancesRequest{Project: project, Cursor: cursor, Limit: limit})
		return res.GetAllowances(), res.GetCursor(), err
	}
}

func (h *health) checkConnectors(v *visit) error {
	allowances, err := fetchAll("allowances", v.allowancesOf(""))
	for _, a := range allowances {
		i, found := slices.BinarySearchFunc(h.Connectors, a.Resource, func(c connector, resource string) int { return cmp.Compare(c.Resource, resource) })
		if !found {
			h.Connectors = slices.Insert(h.Connectors, i, connector{Resource: a.Resource})
		}
		c := &h.Connectors[i]
		c.HeardFrom, c.WaitingJobs = max(c.HeardFrom, a.UpdatedUnixNanos), c.WaitingJobs+a.WaitingJobs
		c.Silent = time.Since(time.Unix(0, c.HeardFrom)) > connectorSilence
	}
	return err
}

// pollConnectors is a cheaper checkConnectors. It leaves out the counts of waiting jobs, because those require reading
// every project.
func (h *health) pollConnectors(v *visit) error {
	res, err := v.usage.SlurmJobs(v.Context(), &pb.SlurmJobsRequest{All: true, State: "running", Limit: 1})
	if err != nil { // without a leader, for example
		return h.checkConnectors(v)
	}
	for _, queue := range res.Queues {
		c := connector{Resource: queue.Resource, HeardFrom: queue.ReadUnixNanos}
		first, err := v.usage.Allowances(v.Context(), &pb.AllowancesRequest{Resource: queue.Resource, Limit: 1})
		if isHidden(err) || isInvalid(err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, a := range first.Allowances {
			c.HeardFrom = max(c.HeardFrom, a.UpdatedUnixNanos)
		}
		c.Silent = time.Since(time.Unix(0, c.HeardFrom)) > connectorSilence
		h.Connectors = append(h.Connectors, c)
	}
	return nil
}
