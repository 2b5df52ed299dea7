package workload

import (
	"slices"
	"strings"
	"testing"

	"acquired/client"
	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
)

func salesSteps() []step {
	account := func(balance, reserved string) answer {
		return ok(&pb.AccountsResponse{Accounts: []*pb.AccountResponse{
			{Path: cappedBuyer.account(), Balance: &pb.BalanceResponse{Balance: balance, DebitsPending: reserved}},
		}})
	}
	return []step{
		{"", transfers(pay(source, cappedBuyer.account(), "20000")), accepted, insufficient},
		{"", &pb.SetMemberCapRequest{}, accepted, conflict},
		{"", &pb.AccountsRequest{}, account("20000", "0"), account("19999", "0")},
		{"", &pb.AccountsRequest{}, account("20000", "8192"), account("20000", "12288")},
	}
}

func TestSalesAudit(t *testing.T) {
	charge := func(b *salesBooks, id, tokens string) {
		b.records = append(b.records, &pb.CountedUsage{Id: id, Quantities: []*pb.UsageMeasure{{Quantity: tokens}}})
		b.revenue += number(tokens)
	}
	for _, test := range []struct {
		damage func(b *salesBooks, answered *order)
		want   string
	}{
		{func(*salesBooks, *order) {}, ""},
		{func(b *salesBooks, _ *order) { charge(b, "d", "4") }, ""},
		{func(b *salesBooks, _ *order) { charge(b, "d", "8") }, "d was charged for 8"},
		{func(b *salesBooks, _ *order) { charge(b, "a", "1") }, "a was charged for 2"},
		{func(b *salesBooks, _ *order) { b.records, b.revenue = b.records[1:], 2 }, "a was charged for 0"},
		{func(b *salesBooks, _ *order) { b.records, b.revenue = b.records[:1], 1 }, "b was charged for 0"},
		{func(b *salesBooks, _ *order) { charge(b, "c", "3") }, "no finished order explains"},
		{func(b *salesBooks, _ *order) { b.revenue++ }, "the revenue is 4"},
		{func(b *salesBooks, _ *order) { b.reserved = 4096 }, "4096 reserved"},
		{func(b *salesBooks, _ *order) { b.sales["abandoned"].State = "reserved" }, "want it expired"},
		{func(b *salesBooks, _ *order) { b.sales["abandoned"].State = "finished" }, "want it expired"},
		{func(b *salesBooks, _ *order) { delete(b.sales, "abandoned") }, "is lost"},
		{func(_ *salesBooks, o *order) { o.receipts = []string{"a", "a"} }, "several answers"},
		{func(_ *salesBooks, o *order) { o.statuses = append(o.statuses, 401) }, "the user's fault"},
	} {
		orders := []*order{
			{key: "answered", tokens: 1, prompted: true, statuses: []int{100, 200, 409}, receipts: []string{"a"}},
			{key: "killed", tokens: 2, prompted: true, statuses: []int{100}, placed: 21, lastAnswer: 22},
			{key: "abandoned", tokens: 3, statuses: []int{100}},
			{key: "undone", tokens: 4, prompted: true, statuses: []int{100, 200}, receipts: []string{"d"}, placed: 9, lastAnswer: 11},
			{key: "refused", tokens: 5, statuses: []int{402}},
		}
		books := &salesBooks{sales: map[string]*pb.Sale{"killed": {Id: "b", State: "finished"}, "abandoned": {Id: "c", State: "expired"}}}
		charge(books, "a", "1")
		charge(books, "b", "2")
		test.damage(books, orders[0])
		err := books.check(orders, []period{{10, 20}})
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}

func TestUndonePeriods(t *testing.T) {
	got := undonePeriods(&history.History{
		Restores: []history.Restore{{Backup: 5, Return: 20}},
		Ops: []*history.Op{
			{Outcome: history.Answered, Index: 5, Call: 10},
			{Outcome: history.Answered, Index: 6, Call: 11},
			{Outcome: history.Answered, Index: 5, Call: 12, Repeat: true},
			{Outcome: history.Answered, Index: 5, Call: 13, Read: client.Any},
			{Outcome: history.Failed, Call: 14},
		},
	})
	if want := []period{{10, 20}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
