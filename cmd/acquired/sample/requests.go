package sample

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

// planRequests leaves one request approved, one denied and three open.
func (h *history) planRequests() {
	language, climate, catalysis, genomics := h.group("language"), h.group("climate"), h.group("catalysis"), h.group("genomics")

	approved := h.planRequest(h.daysAgo(48), language.manager, "The corpus has doubled since we applied.", h.increase(language, "150000"))
	h.plan(h.daysAgo(46), func() {
		do(h.log, admin.path(), request.Approve, &pb.ApproveRequestRequest{Id: *approved})
	})

	denied := h.planRequest(h.daysAgo(21), climate.manager, "We would like to repeat all runs at 1 km.", h.increase(climate, "2000000"))
	h.plan(h.daysAgo(19), func() {
		do(h.log, admin.path(), request.Deny, &pb.DenyRequestRequest{
			Id: *denied, Reason: "That is more than the cluster has free this year. Please ask for the runs that the paper needs.",
		})
	})

	h.planRequest(h.daysAgo(4), catalysis.manager, "The grant was extended by a year.", func() proto.Message {
		return h.grant(catalysis, period{from: 1, until: 13, amount: 800_000})
	})
	h.planRequest(h.daysAgo(2), climate.manager, "Three more ensemble members, which the reviewers asked for.", h.increase(climate, "250000"))
	h.planRequest(h.daysAgo(1), genomics.manager, "The last two assemblies needed more memory than planned.", h.increase(genomics, "60000"))
}

func (h *history) group(name string) *group {
	return h.groups[slices.IndexFunc(h.groups, func(g *group) bool { return g.name == name })]
}

func (h *history) increase(g *group, amount string) func() proto.Message {
	return func() proto.Message {
		return &pb.ChangeAllocationRequest{Allocation: h.allocations[g.name], Project: g.path(), Add: amount}
	}
}

// planRequest schedules a request for approval. The returned pointer receives the request's id when the event runs.
func (h *history) planRequest(at time.Time, by person, reason string, command func() proto.Message) (id *string) {
	id = new(string)
	h.plan(at, func() {
		packed, err := anypb.New(command())
		h.fail("a request", err)
		*id = do(h.log, by.path(), request.Make, &pb.MakeRequestRequest{Command: packed, Reason: reason}).GetId()
	})
	return id
}
