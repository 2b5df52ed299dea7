package funds

import (
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// An allowance is money that a paying project reserves for one resource, so that an external scheduler, such as Slurm,
// can start jobs without asking first. The connector is the process that turns allowances into the scheduler's limits.
// An allowance never expires, because the scheduler's limit does not. The resource's bills are paid from it first.

const (
	// MaxAllowed caps the quantities of an allowance.
	MaxAllowed = 1 << 53
	// MaxWaiting is how many waiting jobs an allowance lists.
	MaxWaiting = 20
)

// Allowance is money that is reserved ahead, so that a scheduler can start a project's jobs on its own.
type Allowance struct {
	Key AllowanceKey
	schema.Paths
	Asset       string
	Scale       uint8
	Reservation Reservation
	// Running, WaitingJobs, Waiting and Jobs are as the connector last reported them.
	Running, WaitingJobs, Waiting uint64
	Jobs                          []WaitingJob
}

func (a *Allowance) fields(f kv.Fields) kv.Fields {
	f = f.With(a.Key.Fields).Path(&a.ProjectPath, &a.ResourcePath).Text(&a.Asset).Uint8(&a.Scale).With(a.Reservation.Fields)
	f = kv.List(f.Uint(&a.Running, &a.WaitingJobs, &a.Waiting), &a.Jobs, MaxWaiting, (*WaitingJob).fields)
	if f.End(!a.Reservation.HasShares()) {
		return f
	}
	return f.With(a.Reservation.ShareFields)
}

// Drop deletes the allowance and releases its money.
func (a *Allowance) Drop(tx *command.Tx) {
	Allowances.Delete(tx.Tx, a.Key)
	a.Reservation.Release(tx)
}

// describeHold returns the description of the allowance's holds in the ledger.
func (a *Allowance) describeHold() string {
	return "Allowance of " + string(a.ProjectPath) + " for " + string(a.ResourcePath)
}

// CopyHolds returns a copy of the reserved amounts, which the caller may change and pass to SetHolds.
func (a *Allowance) CopyHolds() []Hold { return slices.Clone(a.Reservation.holds) }

// SetHolds replaces the reserved amounts, and drops those that are used up. The caller stores the allowance.
func (a *Allowance) SetHolds(holds []Hold) {
	a.Reservation.holds = holds
	a.Reservation.dropEmpty()
}

// WaitingJob is a scheduler's job that waits for money.
type WaitingJob struct {
	ID, User string
	Project  tree.Ref
	Quantity uint64
}

func (j *WaitingJob) fields(f kv.Fields) kv.Fields {
	return f.Text(&j.ID, &j.User).With(j.Project.Fields).Uint(&j.Quantity)
}

// AllowanceKey has the unique ids (NodeID) of a project and of a resource.
type AllowanceKey struct{ Project, Resource uint64 }

// Fields implements [kv.Layout].
func (k *AllowanceKey) Fields(f kv.Fields) kv.Fields { return f.Uint(&k.Project, &k.Resource) }

// AppendKey implements kv.Key.
func (k AllowanceKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, k.Project), k.Resource)
}

// Connector is the process that manages the allowances of a resource.
type Connector struct {
	Resource            uint64
	Name, Plan, Measure string
	// Seen is the log time of the connector's last call. Since, Until and Rescanned are its ConnectorPosition.
	Seen, Since, Until, Rescanned int64
	// Mode is the mode that the connector sent in its last AllowRequest.
	Mode string
}

func (c *Connector) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&c.Resource).Text(&c.Name, &c.Plan, &c.Measure).Int(&c.Seen, &c.Since, &c.Until, &c.Rescanned)
	if f.End(c.Mode == "") {
		return f
	}
	return f.Text(&c.Mode)
}

var (
	// Allowances has one row for each project and resource.
	Allowances = kv.NewTable(&schema.Tables, "usage/allowance", (*Allowance).fields, func(a Allowance) AllowanceKey { return a.Key }, 0)

	allowancesByResource = kv.NewIndex(&schema.Tables, Allowances, "usage/allowance_by_resource",
		func(a Allowance, add func(schema.NodeID)) { add(schema.NodeID(a.Key.Resource)) })

	// Connectors has one row for each resource.
	Connectors = kv.NewTable(&schema.Tables, "usage/connector", (*Connector).fields,
		func(c Connector) schema.NodeID { return schema.NodeID(c.Resource) }, 0)
)

// AllowancesAt returns the allowances of a project or of a resource.
func AllowancesAt(r kv.Reader, p path.Path) []Allowance {
	nodeID := tree.RefTo(r, p).NodeID
	switch {
	case tree.IsProject(p):
		return slices.Collect(Allowances.Between(r, AllowanceKey{Project: nodeID}, AllowanceKey{Project: nodeID + 1}))
	case tree.IsResource(p):
		return slices.Collect(allowancesByResource.Scan(r, schema.NodeID(nodeID), nil, true))
	}
	return nil
}

// reservedAhead returns how much of an allocation its project's allowances hold for jobs that have not started.
func (a *Allocation) reservedAhead(r kv.Reader, now int64) (ahead money.Amount) {
	for allowance := range Allowances.Between(r, AllowanceKey{Project: a.Project.NodeID}, AllowanceKey{Project: a.Project.NodeID + 1}) {
		connector, _ := Connectors.Get(r, schema.NodeID(allowance.Key.Resource))
		versions := priceplan.VersionsOf(r, allowance.Key.Resource, connector.Plan)
		price := HighestPrice(r, versions, connector.Measure, allowance.Asset, now, ClassesBelow(r, allowance.ProjectPath, now))
		state := AllowanceState{Allowance: allowance, Price: price}
		running := state.Cost(allowance.Running)
		// The cost of the running jobs uses up the holds in order. Whatever is left of a hold is reserved ahead.
		for _, hold := range allowance.Reservation.holds {
			needed := schema.MinAmount(running, hold.Amount)
			running = schema.SubOrZero(running, needed)
			if hold.Account == a.Account {
				ahead = schema.AddAmounts(ahead, schema.SubOrZero(hold.Amount, needed))
			}
		}
	}
	return ahead
}
