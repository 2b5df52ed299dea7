package usage

import (
	"iter"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/internal/budget"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A price correction goes through the projects in steps. Each project gets the new price in the same
// log entry that adjusts its bills, so bills and reports agree at all times.

// repricing is a price correction that is under way. A resource has at most one.
type repricing struct {
	resource     uint64
	plan, metric string
	from, until  int64
	// next is the Born of the first project that still has the old price.
	next uint64
}

func (j *repricing) fields(f kv.Fields) kv.Fields {
	return f.Uint(&j.resource).Text(&j.plan, &j.metric).Int(&j.from, &j.until).Uint(&j.next)
}

var (
	repricings = kv.NewTable(&Schema, "usage/repricing", (*repricing).fields,
		func(j repricing) schema.NodeID { return schema.NodeID(j.resource) }, kv.Resident)

	// pendingPrices are the new prices of the repricings. They move to correctedPrices with the last step.
	pendingPrices = kv.NewTable(&Schema, "usage/pending_price", (*correctedPrice).fields,
		func(p correctedPrice) priceKey { return p.key }, kv.Resident)
)

// snapshotWork is what a step may spend on snapshots of bills. Adjusting them takes the rest of the step.
const snapshotWork = budget.Step / 6

// correctedPriceFor returns the corrected price that applies to a project, or nil.
func correctedPriceFor(r kv.Reader, project uint64, key priceKey) *correctedPrice {
	if job := repricings.Ref(r, schema.NodeID(key.revision.Resource)); job != nil && project < job.next {
		if p := pendingPrices.Ref(r, key); p != nil {
			return p
		}
	}
	return correctedPrices.Ref(r, key)
}

func checkNotRepricing(r kv.Reader, resource *tree.Node) error {
	if job := repricings.Ref(r, schema.NodeID(resource.Born)); job != nil {
		return fault.Conflict.New("the price of %s in plan %s of %s is still being corrected: try again in a minute",
			job.metric, job.plan, resource.Path).With("path", string(resource.Path))
	}
	return nil
}

// startRepricing makes the first step of a correction, which for most is also the last.
func startRepricing(tx *command.Tx, req *pb.CorrectPriceRequest) (*pb.CorrectPriceResponse, error) {
	c := newCounting(tx)
	job, prices, err := c.planRepricing(req)
	if err != nil {
		return nil, err
	}
	for _, p := range prices {
		pendingPrices.Put(tx.Tx, p)
	}
	changes, finished := job.step(c)
	if finished {
		c.settleChanged()
	}
	return &pb.CorrectPriceResponse{Index: tx.Index, Changes: changes, Continues: !finished}, nil
}

// continueRepricing makes one step of one correction.
func continueRepricing(tx *command.Tx) {
	for job := range repricings.All(tx) {
		tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "usage.correct_price", ""
		job.step(newCounting(tx))
		return
	}
}

// lines returns the lines of the resource, for the projects that still have the old price.
func (j *repricing) lines(r kv.Reader) iter.Seq[line] {
	return linesByResource.Scan(r, schema.NodeID(j.resource), lineKey{ProjectPlanKey: schema.ProjectPlanKey{Project: j.next}}, false)
}

// step gives the next projects the new price, and adjusts their bills.
func (j *repricing) step(c *counting) (changes []*pb.BillChange, finished bool) {
	meter := kv.MeterOf(c.tx)
	enough := meter.Used() + snapshotWork
	finished = true
	var project uint64
	for l := range j.lines(c.tx) {
		if l.key.Project != project && project != 0 && meter.Used() >= enough {
			j.next, finished = l.key.Project, false
			break
		}
		project = l.key.Project
		c.watchPriced(j, &l)
	}
	if finished {
		j.finish(c.tx)
	} else {
		repricings.Put(c.tx.Tx, *j)
	}
	c.touchRepriced(j.metric)
	return c.bookCorrections(), finished
}

// finish makes the new prices apply to all projects.
func (j *repricing) finish(tx *command.Tx) {
	first, end := priceKey{revision: plan.PlanID{Resource: j.resource}}, priceKey{revision: plan.PlanID{Resource: j.resource + 1}}
	for _, p := range slices.Collect(pendingPrices.Between(tx, first, end)) {
		pendingPrices.Delete(tx.Tx, p.key)
		correctedPrices.Put(tx.Tx, p)
	}
	repricings.Delete(tx.Tx, schema.NodeID(j.resource))
}
