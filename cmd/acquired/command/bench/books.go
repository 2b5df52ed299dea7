package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	asset = "ACQUIRED-BENCH"
	// accounts is the number of accounts in a run.
	accounts = 1000
	// concurrentOpens limits the accounts that are opened at once.
	concurrentOpens = 256
	// concurrentStores limits the lists of transfers that --stored sends at once.
	concurrentStores = 4
)

// books holds the accounts, connections and settings of one run.
type books struct {
	client *client.Client
	// conn makes the measured calls: the client, or a plainConn.
	conn grpc.ClientConnInterface
	// as and consistency configure a plainConn.
	as          cli.ContextFile
	consistency client.Read
	// nodes is nil unless bench started the cluster.
	nodes *nodes
	// run is a random name that is part of all ids. folder is the parent path of the accounts.
	run, folder string
	// list is the number of transfers per call in the workload "list".
	list int
	// claims is set if the run must also verify claims.
	claims bool
	// records is set if the run must also verify usage records.
	records bool
	crew    crew
}

func (f flags) newBooks(c *client.Client) *books {
	run := strings.ToLower(rand.Text()[:10])
	return &books{client: c, conn: c, run: run, folder: "/account/bench/" + run, list: f.list, crew: crew{size: f.workers}}
}

// open opens the accounts.
func (b *books) open(ctx context.Context) error {
	if _, err := b.client.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset}); err != nil && !errors.Is(err, fault.Exists) {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentOpens)
	for i := range accounts {
		group.Go(func() error {
			_, err := b.client.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: b.account(i), Asset: asset, Overdraft: "unlimited", HoldOverdraft: true})
			return err
		})
	}
	return group.Wait()
}

func (b *books) account(i int) string { return fmt.Sprintf("%s/%d", b.folder, i%accounts) }

// pair returns the two accounts for a call.
func (b *books) pair(caller, n int) (from, to string) {
	i := caller*31 + n
	return b.account(i), b.account(i*7 + 1)
}

// id returns the prefix of the ids for a caller's nth call.
func (b *books) id(caller, n int) string { return fmt.Sprintf("bench:%s:%d:%d", b.run, caller, n) }

// verify checks that all nodes have the same state, that debits equal credits, and that the run's accounts
// paid exactly the amount moved. It returns the state hash.
func (b *books) verify(ctx context.Context, moved uint64) (hash string, err error) {
	ctx = client.WithRead(ctx, client.Latest)
	hashes, err := b.client.Cluster.Hash(ctx, &pb.HashRequest{})
	if err != nil {
		return "", err
	}
	for _, node := range hashes.Nodes {
		if node.Error != "" || node.Hash == "" {
			return "", fault.Unavailable.New("%s has no state hash to compare: %s", node.Id, node.Error)
		}
		if hash != "" && node.Hash != hash {
			return "", fault.Internal.New("the state of node %s differs from that of %s", node.Id, hashes.Nodes[0].Id)
		}
		hash = node.Hash
	}
	trial, err := b.client.Ledger.TrialBalance(ctx, &pb.TrialBalanceRequest{})
	if err != nil {
		return "", err
	}
	for _, a := range trial.Assets {
		if a.DebitsPosted != a.CreditsPosted {
			return "", fault.Internal.New("asset %s does not balance: debits are %s, but credits are %s", a.Asset, a.DebitsPosted, a.CreditsPosted)
		}
	}
	own, err := b.client.Ledger.RollUp(ctx, &pb.RollUpRequest{Under: b.folder})
	if err != nil {
		return "", err
	}
	want := fmt.Sprint(moved)
	if len(own.Assets) != 1 || own.Assets[0].DebitsPosted != want || own.Assets[0].CreditsPosted != want {
		return "", fault.Internal.New("the totals of the accounts below %s are %v, but %s was transferred", b.folder, own.Assets, want)
	}
	if b.claims {
		err = b.verifyClaims(ctx)
	}
	if err == nil && b.records {
		err = b.verifyRecords(ctx)
	}
	return hash, err
}
