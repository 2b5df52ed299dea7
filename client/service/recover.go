package service

import (
	"context"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// OpenSales returns the service's open sales that were reserved with an Order.ID. After a crash, use it to
// find the sale of an order, and pass its id to [Service.Finish]. An order id is scoped to its user, so
// there is one sale for each user who sent it: compare the field User.
//
// A sale that has expired is no longer open. If you may need longer than Order.For, store Sale.ID instead.
func (s *Service) OpenSales(ctx context.Context, orderID string) ([]*pb.Sale, error) {
	if orderID == "" {
		return nil, fault.Invalid.New("finding a sale requires the id of its order")
	}
	if err := (Order{ID: orderID}).validate(); err != nil {
		return nil, err
	}
	// A restarted service does not know the index of its last reservation.
	ctx = client.WithRead(ctx, client.Latest)
	var found []*pb.Sale
	for page, err := range client.Pages(ctx, s.client.Usage.Sales, &pb.SalesRequest{Resource: s.resource, Order: orderID}) {
		if err != nil {
			return nil, err
		}
		for _, sale := range page.Sales {
			if sale.Resource == s.resource {
				found = append(found, sale)
			}
		}
	}
	return found, nil
}

// Finish charges for a sale by its id, when the [Sale] was lost in a crash. It also works after the
// reservation has expired. Repeating it with the same measures returns the same payment and charges
// nothing more; other measures are a Conflict fault.
//
// Unlike [Sale.Finish], it does not tell you whether another request has finished the sale.
func (s *Service) Finish(ctx context.Context, saleID string, used Measures) (*Payment, error) {
	if len(used) == 0 {
		return nil, fault.Invalid.New("finishing %s requires at least one measure", fault.Quote(saleID))
	}
	res, err := s.client.Usage.Finish(ctx, &pb.FinishRequest{Id: saleID, Measures: used.sorted()})
	if err != nil {
		return nil, err
	}
	return paymentOf(res.Sale), nil
}
