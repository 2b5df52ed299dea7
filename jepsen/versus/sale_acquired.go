package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"acquired/client/contextfile"
	"acquired/jepsen/internal/testbed"
	"acquired/jepsen/versus/internal/harness"
	pb "acquired/proto/acquired/v1"
)

const (
	shopResource = "/resource/llm"
	shopPool     = "/account/centre/pool/shop"
	shopRevenue  = "/account/centre/revenue/shop"
)

// agentsSeller is acquired with a service that is set up as in the manual. The service calls with plain gRPC and its own key.
type agentsSeller struct {
	*agents
	// toLeader are the service's connections.
	toLeader   testbed.Conns
	serviceKey string
	// userKeys is by project.
	userKeys [shopProjects]string
}

func startAgentsShop(program string) func(context.Context, settings) (peer, error) {
	return func(ctx context.Context, s settings) (peer, error) {
		nodes, err := harness.NewProcesses()
		if err != nil {
			return nil, err
		}
		a := &agentsSeller{agents: &agents{Processes: nodes}}
		if err := a.begin(ctx, s, program); err != nil {
			return nil, errors.Join(a.Explain("start", err), a.stop())
		}
		opened := &shop{seller: a}
		if err := opened.warmUp(ctx); err != nil {
			return nil, errors.Join(a.Explain("warm up", err), a.stop())
		}
		return opened, nil
	}
}

func (a *agentsSeller) begin(ctx context.Context, s settings, program string) error {
	if err := a.startCluster(ctx, s, program); err != nil {
		return err
	}
	if err := a.createService(ctx, program); err != nil {
		return err
	}
	leader, err := a.leader(ctx)
	if err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(64)
	for project := range shopProjects {
		group.Go(func() (err error) {
			a.userKeys[project], err = createCustomer(ctx, a.conns[leader], project)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	addresses := slices.Repeat([]string{a.addresses[leader]}, etcdClients)
	a.toLeader, err = testbed.Dial(a.contextFile(), addresses, false)
	return err
}

func (a *agentsSeller) createService(ctx context.Context, program string) error {
	file := filepath.Join(a.Folder, "service.context")
	for _, args := range [][]string{
		{"acl", "load", "cluster/universe.yaml"},
		{"ledger", "create-asset", "SU", "--scale", "0"},
		{"account", "create", shopPool, "--asset", "SU", "--overdraft", "unlimited"},
		{"account", "create", shopRevenue, "--asset", "SU"},
		{"service", "create", shopResource, "--price", "1 SU per token", "--metric", "tokens", "--revenue", shopRevenue, "--context-file", file},
	} {
		if err := a.Run(ctx, program, append(args, "--context", a.contextFile())...); err != nil {
			return err
		}
	}
	service, err := contextfile.Read(file)
	a.serviceKey = service.Token
	return err
}

// createCustomer creates a user and her project with an allocation, and returns her key for the service.
func createCustomer(ctx context.Context, conn *grpc.ClientConn, number int) (string, error) {
	user, project := fmt.Sprint("/user/customer", number), fmt.Sprint("/project/p", number)
	role := &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: "/role/member"}}}
	if _, err := pb.NewAclClient(conn).Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create(user), annotate(user, role)}}); err != nil {
		return "", err
	}
	creation := &pb.CreateProjectRequest{Path: project, Manager: user, Quiet: true}
	if _, err := pb.NewProjectClient(conn).Create(ctx, creation); err != nil {
		return "", err
	}
	grant := &pb.GrantAllocationRequest{
		Project: project, Source: shopPool, Amount: strconv.Itoa(projectFunds), EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	}
	if _, err := pb.NewAllocationClient(conn).Grant(ctx, grant); err != nil {
		return "", err
	}
	return createKey(ctx, conn, &pb.CreateAccessKeyRequest{Principal: user, Resource: shopResource, Project: project})
}

func tokens(count int) []*pb.SaleMeasure {
	return []*pb.SaleMeasure{{Name: "tokens", Quantity: strconv.Itoa(count)}}
}

func (a *agentsSeller) sell(ctx context.Context, caller, project int, order string) error {
	ctx = withKey(ctx, a.serviceKey)
	usage := pb.NewUsageClient(a.toLeader[caller%len(a.toLeader)])
	reserved, err := usage.Reserve(ctx, &pb.ReserveRequest{
		Id: order, Authorization: "Bearer " + a.userKeys[project], Resource: shopResource, AtMost: tokens(reservedTokens),
	})
	if err != nil {
		return err
	}
	if reserved.Sale.Reserved != strconv.Itoa(reservedTokens) {
		return fmt.Errorf("got %s, want %d reserved", reserved, reservedTokens)
	}
	finished, err := usage.Finish(ctx, &pb.FinishRequest{Id: reserved.Sale.Id, Measures: tokens(usedTokens)})
	if err != nil {
		return err
	}
	if finished.Sale.Paid != strconv.Itoa(usedTokens) {
		return fmt.Errorf("got %s, want %d paid", finished, usedTokens)
	}
	return nil
}

func (a *agentsSeller) checkBooks(ctx context.Context, sales int64) error {
	for _, conn := range a.conns[:len(nodeIDs)] {
		got, err := readBooks(withLatest(ctx), conn)
		if err != nil {
			return err
		}
		want := agentsBooks{revenue: strconv.FormatInt(sales*usedTokens, 10), reserved: "0", records: uint64(sales)}
		if got != want {
			return fmt.Errorf("the books of %s show %+v, want %+v", conn.Target(), got, want)
		}
	}
	return nil
}

type agentsBooks struct {
	revenue, reserved string
	records           uint64
}

func readBooks(ctx context.Context, conn *grpc.ClientConn) (agentsBooks, error) {
	ledger := pb.NewLedgerClient(conn)
	revenue, err := ledger.Balance(ctx, &pb.BalanceRequest{Path: shopRevenue})
	if err != nil {
		return agentsBooks{}, err
	}
	totals, err := ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
	if err != nil {
		return agentsBooks{}, err
	}
	// The range includes the last month, in case a month ends during the run.
	year, month, _ := time.Now().UTC().Date()
	report, err := pb.NewUsageClient(conn).Report(ctx, &pb.UsageReportRequest{
		Resource: shopResource, By: []string{"resource"}, Count: true,
		FromUnixNanos:  time.Date(year, month-1, 1, 0, 0, 0, 0, time.UTC).UnixNano(),
		UntilUnixNanos: time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).UnixNano(),
	})
	if err != nil {
		return agentsBooks{}, err
	}
	books := agentsBooks{revenue: revenue.Balance, reserved: totals.Assets[0].DebitsPending}
	for _, row := range report.Rows {
		books.records += row.Records
	}
	return books, nil
}

func (a *agentsSeller) stop() error {
	var err error
	for _, conn := range a.toLeader {
		err = errors.Join(err, conn.Close())
	}
	return errors.Join(err, a.agents.stop())
}
