package billing_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// naiveSale is a sale of tokens that cost a tenth of a cent each.
type naiveSale struct {
	id, user, order, state string
	atMost, used           int
}

type naiveSales []*naiveSale

// sum returns the tokens that a user, or everyone, has used and reserved, and the cents that are held for them.
func (all naiveSales) sum(user string) (used, reserved, held int) {
	for _, sale := range all {
		if user != "" && sale.user != user {
			continue
		}
		used += sale.used
		if sale.state == "reserved" {
			reserved += sale.atMost
			held += (sale.atMost + 9) / 10
		}
	}
	return used, reserved, held
}

const capInCents = 40

// TestSalesAgainstAModel has what the paying model lacks: caps, repeated ids, and costs below a cent.
func TestSalesAgainstAModel(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	outcomes := make(map[string]int)
	for seed := range uint64(8) {
		draw := rand.New(rand.NewPCG(seed, 0))
		s := newShop(t, "0.001")
		s.join(physics, "/user/cy")
		fsmtest.Must(s.Operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Amount: "0.40"})
		var all naiveSales
		for range 150 {
			switch n := draw.IntN(30); {
			case n == 0:
				s.wait(7)
				for _, sale := range all {
					sale.state = strings.Replace(sale.state, "reserved", "expired", 1)
				}
			case n < 15 || len(all) == 0:
				outcomes["reserve "+s.reserveAtRandom(draw, &all)]++
			default:
				outcomes["finish "+s.finishAtRandom(draw, all[draw.IntN(len(all))])]++
			}
			used, _, held := all.sum("")
			if a := s.allocations()[0]; centsOf(a.Reserved) != int64(held) || centsOf(a.Used) > int64(used/10) {
				t.Fatalf("seed %d: %s is reserved and %s used, want %d cents and at most %d", seed, a.Reserved, a.Used, held, used/10)
			}
		}
		s.wait(2)
		used, _, _ := all.sum("")
		s.wantFunds(fmt.Sprintf("%d.%02d", used/1000, used/10%100), "0.00")
		s.verify()
	}
	if len(outcomes) != 13 {
		t.Errorf("got the outcomes %v, want all 13", outcomes)
	}
}

func outcomeOfSale(sale *pb.Sale, repeated bool, err error) string {
	if refusal, ok := errors.AsType[*fault.Fault](err); ok {
		return cmp.Or(refusal.Details["reason"], string(refusal.Kind))
	}
	if repeated {
		return "repeated " + sale.State
	}
	return sale.State
}

func (s *shop) reserveAtRandom(draw *rand.Rand, all *naiveSales) (want string) {
	sale := &naiveSale{
		user: []string{bo, "/user/cy"}[draw.IntN(2)], order: strconv.Itoa(draw.IntN(40)), atMost: []int{3, 47}[draw.IntN(2)], state: "reserved",
	}
	res, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(sale.user, sale.order, sale.atMost))
	earlier := slices.IndexFunc(*all, func(other *naiveSale) bool { return other.user == sale.user && other.order == sale.order })
	used, reserved, _ := all.sum(sale.user)
	switch {
	case earlier >= 0 && (*all)[earlier].atMost != sale.atMost:
		want = "conflict"
	case earlier >= 0:
		want = "repeated " + (*all)[earlier].state
	case used/10+(reserved+sale.atMost+9)/10 > capInCents:
		want = "cap"
	default:
		want, sale.id = "reserved", res.GetSale().GetId()
		*all = append(*all, sale)
	}
	wantText(s.t, fmt.Sprintf("Reserve of %+v", sale), outcomeOfSale(res.GetSale(), res.GetRepeated(), err), want)
	return want
}

func (s *shop) finishAtRandom(draw *rand.Rand, sale *naiveSale) (want string) {
	used := []int{0, 2, 31}[draw.IntN(3)]
	req := &pb.FinishRequest{Id: sale.id}
	if used > 0 {
		req.Measures = tokens(used)
	}
	res, err := fsmtest.Do(s.cloud, billing.Finish, req)
	switch {
	case used == 0 && sale.state == "reserved":
		want, sale.state = "released", "released"
	case used == 0 || used == sale.used:
		want = "repeated " + sale.state
	case sale.state == "finished":
		want = "conflict"
	default:
		want, sale.state, sale.used = "finished", "finished", used
	}
	wantText(s.t, fmt.Sprintf("Finish of %+v", sale), outcomeOfSale(res.GetSale(), res.GetRepeated(), err), want)
	return want
}
