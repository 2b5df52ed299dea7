package service

import (
	"context"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// inspectPlan has the cluster check the price. An earlier run's plan must already have that price, because this
// command never changes one.
func (s *setup) inspectPlan(ctx context.Context) (err error) {
	if s.Price == "" && s.markOf(s.resource, serviceTag) == nil {
		return cli.Usage("service %s does not exist yet: --price, --metric and --revenue are required to create it", s.Resource)
	}
	if s.Price == "" {
		return nil
	}
	if s.resource != nil {
		list, err := s.client.Usage.Plans(ctx, &pb.PlansRequest{Resource: s.Resource, Limit: 1})
		if err != nil {
			return err
		}
		s.hasPlan = len(list.Plans) > 0
	}
	s.preview, err = pricing.DryRun(ctx, s.client, &pb.SetPriceRequest{
		Resource: s.Resource, Plan: s.Plan, Revenue: s.Revenue, Reporter: pricing.ForService,
		Prices: []*pb.PriceChange{{Price: s.Price, Metric: s.Metric, Per: s.Per}},
	})
	isRefused := fault.KindOf(err) == fault.Invalid || fault.KindOf(err) == fault.Conflict
	switch {
	case err != nil && !isRefused:
		return err
	case s.hasPlan && (!s.preview.GetUnchanged() || s.isUnfinishedResource(s.resource)):
		return cli.WithHint(fault.Exists.New("%s already exists with a different price, metric or revenue account", s.Resource),
			"to change a price, use acquired price set; to create another key, give only --context-file")
	case isRefused:
		return &cli.UsageError{Err: err}
	}
	price := s.preview.Prices[0]
	s.Price, s.Per, s.example = unit.Price(price.Amount, price.Asset, price.Unit), price.Per, price.Example
	return nil
}

// putPlan comes last, because a first price cannot be withdrawn.
func (s *setup) putPlan(ctx context.Context) error {
	if s.hasPlan || s.preview == nil {
		return nil
	}
	_, err := s.client.Usage.PutPlan(ctx, s.preview.Put)
	return err
}
