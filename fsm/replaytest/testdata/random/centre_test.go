// Package random generates billing histories for record.sh. Unlike fsm/billing/paying it has no model,
// so it can take any step at any format: the recording says what the outcome must be.
package random

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	historiesPerKind = 60
	stepsPerHistory  = 150

	cloud   = "/resource/cloud"
	slurm   = "/resource/slurm"
	cluster = "/resource/cluster"
	storage = "/resource/storage/hot"
	queue   = "/queue/batch"
	manager = "/user/ada"

	day      = int64(24 * time.Hour)
	gibibyte = 1 << 30
)

var (
	projects  = []string{"/project/lab", "/project/lab/team", "/project/solo"}
	resources = []string{cloud, slurm, cluster, storage}
	assets    = []string{"USD", "EUR"}
)

// TestHistories runs histories that start at each format with billing, and are upgraded to the newest.
// The logs of earlier releases have the histories that end at an earlier format.
func TestHistories(t *testing.T) {
	for first := uint32(2); first <= system.Format; first++ {
		for seed := range uint64(historiesPerKind) {
			t.Run(fmt.Sprintf("format%dto%d/seed%d", first, system.Format, seed), func(t *testing.T) {
				runHistory(t, first, system.Format, seed)
			})
		}
	}
}

func runHistory(t *testing.T, firstFormat, lastFormat uint32, seed uint64) {
	c := newCentre(t, firstFormat, rand.NewPCG(seed, uint64(firstFormat<<8|lastFormat)))
	steps := c.chooseSteps()
	for {
		for range stepsPerHistory / (lastFormat - firstFormat + 1) {
			pick(c, steps...)()
		}
		if c.format == lastFormat {
			break
		}
		c.raiseFormat(c.format + 1)
	}
	c.wait()
}

// centre is a state machine, with what later steps may refer to.
type centre struct {
	*fsmtest.Machine
	*rand.Rand
	format       uint32
	user, worker *fsmtest.Client
	workerNumber uint64
	// Most steps concern the favourites, so that they interact.
	favouriteProject, favouriteResource string

	lastID, allocations int
	records             []*pb.UsageRecord
	runningJobs         []*pb.TakenJob
	endedJobs, drives   []string
	sales               []string
}

func newCentre(t *testing.T, format uint32, source rand.Source) *centre {
	c := &centre{Machine: fsmtest.New(t), Rand: rand.New(source)}
	c.raiseFormat(format)
	c.setUp()
	return c
}

func (c *centre) raiseFormat(format uint32) {
	c.format = format
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
}

func (c *centre) setUp() {
	c.favouriteProject = pick(c, projects...)
	c.favouriteResource = pick(c, cloud, cloud, slurm)
	c.Clause("/", command.View)
	c.user = c.Principal(manager)
	c.worker = c.Principal("/workload/worker")
	c.Clause("/queue", command.Submit)
	c.Clause("/queue", command.Work)
	for _, asset := range assets {
		try(c, ledger.CreateAsset, &pb.CreateAssetRequest{Code: asset, Scale: 2})
		for _, a := range []struct{ name, overdraft string }{{"pool", ledger.Unlimited}, {"income", ""}, {"a", "40"}, {"b", "300"}, {"c", "9000"}} {
			try(c, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account(a.name, asset), Asset: asset, Overdraft: a.overdraft})
		}
	}
	for _, path := range projects {
		try(c, project.Create, &pb.CreateProjectRequest{Path: path, Manager: manager})
	}
	try(c, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	for _, resource := range resources {
		try(c, claim.PutResource, &pb.PutResourceRequest{Path: resource})
		c.putPlan(resource, 0)
	}
	try(c, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: pick[uint32](c, 2, 10), KeepDays: pick[uint32](c, 40, 365, 365)})
	try(c, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: cluster, Plan: "basic", KeepSeconds: 365 * 86400})
	c.wait()
	c.setPayer()
}

// try applies a command as the operator, if the format has it, and reports whether it succeeded.
func try[Req, Res proto.Message](c *centre, of command.Command[Req, Res], req Req) bool {
	if of.Since > c.format || system.NewerField(req, c.format) != "" {
		return false
	}
	_, err := fsmtest.Do(c.Operator, of, req)
	return err == nil
}

// pick returns one of some values, or the zero value if there are none.
func pick[T any](c *centre, values ...T) (value T) {
	if len(values) == 0 {
		return value
	}
	return values[c.IntN(len(values))]
}

// sometimesSince returns a value one time in three if the centre has reached a format, and otherwise the zero value.
func sometimesSince[T any](c *centre, format uint32, value T) (zero T) {
	if c.format >= format && c.oneIn(3) {
		return value
	}
	return zero
}

func account(name, asset string) string { return "/account/" + asset + "/" + name }

func (c *centre) oneIn(n int) bool { return c.IntN(n) == 0 }
func (c *centre) asset() string    { return pick(c, "USD", "USD", "USD", "USD", "EUR") }

func (c *centre) amount(below int) string {
	return fmt.Sprintf("%d.%02d", c.IntN(below), 1+c.IntN(99))
}

func (c *centre) newID() string {
	c.lastID++
	return strconv.Itoa(c.lastID)
}

func (c *centre) project() string {
	return pick(c, c.favouriteProject, c.favouriteProject, pick(c, projects...))
}

func (c *centre) resource() string {
	return pick(c, c.favouriteResource, c.favouriteResource, pick(c, resources...))
}

// allocation returns one of the three newest allocations.
func (c *centre) allocation() string { return strconv.Itoa(max(1, c.allocations-c.IntN(3))) }

// renews returns what an allocation may name as its predecessor.
func (c *centre) renews() string {
	return sometimesSince(c, 5, pick(c, "none", c.allocation(), c.allocation()))
}

// refundTo sometimes returns an account for the refunds that a frozen account cannot take.
func (c *centre) refundTo() string {
	return sometimesSince(c, 5, account(pick(c, "b", "c"), c.asset()))
}

// inDays returns the time after one of some numbers of days.
func (c *centre) inDays(days ...int64) int64 { return c.Position().Time + pick(c, days...)*day }

func monthOf(nanos int64) int64 {
	year, month, _ := time.Unix(0, nanos).UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC).UnixNano()
}

func (c *centre) recentMonth() int64 { return monthOf(c.inDays(0, 0, -10, -30, -50)) }
