package workload

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"

	"acquired/jepsen/internal/history"
	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

// Sales is the name of the workload that requires testbed.Config.ServiceProgram.
const Sales = "sales"

const (
	seller        = "/workload/llm"
	salesAccounts = "/account/sales"
	salesRevenue  = salesAccounts + "/revenue"

	// The example's source has these three. A token costs 1.
	soldResource   = "/resource/llm"
	soldAction     = "llm/Infer"
	reservedTokens = 4096

	// memberCap has room for two reservations until two tokens have been used, and then for one.
	memberCap = 2*reservedTokens + 1
)

// buyer is a user with a project and an account of the same name, so the ledger shows the user's reservations.
type buyer string

const (
	cappedBuyer   buyer = "capped"
	uncappedBuyer buyer = "uncapped"
)

var buyers = []buyer{cappedBuyer, uncappedBuyer}

func (b buyer) user() string    { return "/user/" + string(b) }
func (b buyer) project() string { return "/project/" + string(b) }
func (b buyer) account() string { return salesAccounts + "/" + string(b) }

// shop is two replicas of the example of a paid service, and the orders that they got.
type shop struct {
	replicas       [2]*testbed.Replica
	authorizations map[buyer]string

	mu     sync.Mutex
	orders []*order
	// overCap describes the first reservation that exceeded what was left of the cap.
	overCap error
}

// sales buys from the replicas, and kills them. Their HTTP answers have no log index, so the model checks
// only the ledger, and the audit checks each order. Until the cluster has sales, it only fills the accounts.
func sales() Workload {
	s := &shop{authorizations: make(map[buyer]string)}
	return Workload{
		Name:       Sales,
		Model:      &salesModel{},
		Principals: []string{seller},
		Setup:      s.setup,
		Write: func(ctx context.Context, p *Process) {
			if err := fundBuyers(ctx, p); err == nil {
				scenario := oneOf(p, s.buy, s.buy, s.buy, s.buyTwice, s.buyTwice, s.exceedCap, s.killDuringWork, s.killDuringFinish)
				scenario(ctx, p)
			}
		},
		Read:  readSalesAccounts,
		Audit: s.audit,
	}
}

func fundBuyers(ctx context.Context, p *Process) error {
	const amount = 4 * reservedTokens
	deposits := transfers(transfer(p, source, cappedBuyer.account(), amount), transfer(p, source, uncappedBuyer.account(), amount))
	_, err := pb.NewLedgerClient(p).Transfer(ctx, deposits)
	return err
}

func readSalesAccounts(ctx context.Context, p *Process) {
	_, _ = pb.NewLedgerClient(p).Accounts(ctx, &pb.AccountsRequest{Under: salesAccounts})
}

// setup uses only calls that the oldest release of a run has.
func (s *shop) setup(ctx context.Context, p *Process) error {
	if _, err := pb.NewClaimClient(p).PutResource(ctx, &pb.PutResourceRequest{Path: soldResource}); err != nil {
		return err
	}
	const role = "/role/llm"
	grant := annotate(seller, &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}}})
	if err := cmp.Or(changeTree(ctx, p, create(role), grant, clause(soldResource, "Meter", role)), openAccounts(ctx, p, "", salesRevenue)); err != nil {
		return err
	}
	for _, b := range buyers {
		if err := s.addBuyer(ctx, p, b); err != nil {
			return err
		}
	}
	for i := range s.replicas {
		replica, err := p.load.cluster.NewReplica(i+1, seller)
		if err != nil {
			return err
		}
		s.replicas[i] = replica
	}
	_, err := pb.NewUsageClient(p).PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: soldResource, Name: "basic", WithoutPrice: "fail", Revenue: []string{salesRevenue},
		Metrics: []*pb.UsageMetric{{Name: "tokens", Function: "sum", Prices: []*pb.UsagePrice{{Asset: asset, Amount: "1"}}}},
	}})
	return err
}

func (s *shop) addBuyer(ctx context.Context, p *Process, b buyer) error {
	if err := cmp.Or(changeTree(ctx, p, create(b.user())), createProject(ctx, p, b.project()), openAccounts(ctx, p, "", b.account())); err != nil {
		return err
	}
	projects := pb.NewProjectClient(p)
	if _, err := projects.AddMember(ctx, &pb.AddMemberRequest{Project: b.project(), Principal: b.user()}); err != nil {
		return err
	}
	payer := &pb.SetPayerRequest{Project: b.project(), Accounts: []string{b.account()}, Resources: []string{soldResource}, Most: "1000000000"}
	if _, err := projects.SetPayer(ctx, payer); err != nil {
		return err
	}
	key, err := pb.NewIdentityClient(p).CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: b.user(), Project: b.project()})
	if err != nil {
		return err
	}
	s.authorizations[b] = "Bearer " + key.Id + ":" + key.Secret
	key.Secret = "" // the history keeps the response
	return nil
}

func setMemberCap(ctx context.Context, p *Process) error {
	_, err := pb.NewUsageClient(p).SetMemberCap(ctx, &pb.SetMemberCapRequest{Project: cappedBuyer.project(), Amount: strconv.Itoa(memberCap), Asset: asset})
	return err
}

type salesModel struct{ deposited int }

func (m *salesModel) Clone() history.Model { return new(*m) }

func (m *salesModel) Step(op *history.Op) error {
	switch req := op.Request.(type) {
	case *pb.TransferRequest:
		for _, deposit := range req.Transfers {
			m.deposited += number(deposit.Amount)
		}
		return op.Expect()
	case *pb.SetMemberCapRequest:
		return op.Expect()
	case *pb.AccountsRequest:
		total := 0
		for _, a := range response[pb.AccountsResponse](op).GetAccounts() {
			total += number(a.GetBalance().GetBalance())
			reserved := number(a.GetBalance().GetDebitsPending())
			if a.Path == cappedBuyer.account() && reserved > memberCap {
				return fmt.Errorf("%s has reserved %d, with a cap of %d", cappedBuyer.user(), reserved, memberCap)
			}
		}
		return expect(op, "all money", total, m.deposited)
	}
	return unexpected(op)
}
