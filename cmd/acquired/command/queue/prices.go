package queue

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/server/shared/frontend/pricing"
)

// pricedQueue is a request that creates or changes a queue.
type pricedQueue interface {
	GetResource() string
	GetPlan() string
}

// warnOfPrices returns a warning if a queue's jobs would not pay the prices that its plan lists.
func warnOfPrices(ctx context.Context, c *client.Client, request, _ proto.Message) string {
	queue := request.(pricedQueue)
	if queue.GetResource() == "" {
		return ""
	}
	cluster := pricing.Cluster{ACL: c.Acl, Job: c.Job}
	problems, err := cluster.Check(ctx, c.Usage, queue.GetResource(), queue.GetPlan())
	if err != nil {
		return "the plan's prices were not checked: " + err.Error()
	}
	return strings.Join(problems, "; ")
}
