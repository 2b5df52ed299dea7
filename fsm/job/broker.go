package job

import (
	"cmp"
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A brokered job names a maximum cost instead of a queue. It goes to the cheapest queue whose
// resource is certified for its levels, and on to the next if that provider refuses or stays silent.

const (
	// MaxBrokered is how many jobs of one call can be brokered, and MaxProviders how many queues
	// one job tries.
	MaxBrokered  = 16
	MaxProviders = 32
	usualOffer   = 600 // seconds
)

// brokering is zero for a job that named its queue.
type brokering struct {
	maxCost string
	// offer is how many seconds a provider has to start the job.
	offer uint64
}

func (b *brokering) fields(f kv.Fields) kv.Fields { return f.Text(&b.maxCost).Uint(&b.offer) }

func (o *order) isBrokered() bool { return o.maxCost != "" }

func parseBrokering(spec *pb.JobSpec) (b brokering, err error) {
	switch {
	case spec.GetMaxCost() == "" && spec.GetOfferSeconds() == 0:
		return b, nil
	case spec.MaxCost == "" || spec.Queue != "":
		return b, fault.Invalid.New("a job names either a queue, or a maximum cost with which the cheapest queue is chosen")
	case spec.Array != "":
		return b, fault.Invalid.New("an array needs a queue: it cannot be brokered")
	}
	b = brokering{spec.MaxCost, cmp.Or(spec.OfferSeconds, usualOffer)}
	return b, cmp.Or(money.Check(b.maxCost), between("the time for a provider to start the job, in seconds,", b.offer, 1, usualStart/second))
}

// offer is a queue that could run a brokered job, and the most that a run costs there.
type offer struct {
	queue queue
	most  money.Amount
}

// offers returns the queues that the job has not tried, cheapest first. spent is the cost of its
// earlier runs. Without an offer, the error counts the reasons.
func (o *order) offers(r kv.Reader, now int64, spent money.Amount, asset string) (all []offer, err error) {
	var open, certified, payable int
	for q := range queues.All(r) {
		if q.paused || q.audit || int64(o.limit)*1e6 > q.maxTime || slices.Contains(o.tried, q.number) || !o.who.maySubmit(r, now, &q, &o.shape) {
			continue
		}
		open++
		var levels project.Levels
		if q.resource != "" {
			levels = project.Certified(r, q.resource, now)
		}
		if !levels.Reaches(o.required(r, &q)) {
			continue
		}
		certified++
		var j record
		bills, err := charge(r, now, &q, o, &j, nil)
		if err != nil {
			continue
		}
		payable++
		if len(bills) > 0 {
			if asset = cmp.Or(asset, j.price.asset); asset != j.price.asset {
				return nil, fault.Conflict.New("the queues would be paid in both %s and %s: name the account that pays", asset, j.price.asset)
			}
			if ok, err := o.affords(spent, j.most, bills[0].tab.scale); err != nil {
				return nil, err
			} else if !ok {
				continue
			}
		}
		all = append(all, offer{q, j.most})
	}
	if len(all) == 0 {
		return nil, fault.Conflict.New("no queue can take the job: you may use %d for its time limit, %d of those are certified for its levels, "+
			"%d of those have a price that its payer can pay, and none costs at most %s", open, certified, payable, o.maxCost)
	}
	slices.SortFunc(all, func(a, b offer) int { return cmp.Or(a.most.Cmp(b.most), cmp.Compare(a.queue.path, b.queue.path)) })
	return all, nil
}

// affords reports whether another run stays within the maximum cost.
func (o *order) affords(spent, most money.Amount, scale uint8) (bool, error) {
	limit, err := money.Parse(o.maxCost, scale)
	if err != nil {
		return false, err
	}
	limit, fits := times(limit, parts)
	sum, ok := spent.Add(most)
	return ok && (!fits || sum.Cmp(limit) <= 0), nil
}

// exceedsMaxCost reports whether a brokered job cannot afford another run in its queue.
func (j *record) exceedsMaxCost(r kv.Reader, o *order) bool {
	if !o.isBrokered() || j.tab == (command.ID{}) {
		return false
	}
	ok, _ := o.affords(j.cost, j.most, mustTab(r, j.tab).scale)
	return !ok
}

// passOn moves a brokered job from the queue from to the next provider, and reports whether there is
// one. The job fails if none of them can be paid.
func (j *record) passOn(tx *command.Tx, from *queue, o order) bool {
	if !o.isBrokered() || len(o.tried) == MaxProviders-1 || o.mayWorkFor(tx, tx.Time) != nil {
		return false
	}
	o.tried = append(slices.Clone(o.tried), from.number)
	offers, err := o.offers(tx, tx.Time, j.cost, j.price.asset)
	if err != nil {
		return false
	}
	j.become(tx, from, waiting)
	j.token = 0
	j.closeTab(tx)
	for _, next := range offers {
		moved := *j
		moved.price, moved.most = price{}, noMoney
		bills, err := charge(tx, tx.Time, &next.queue, &o, &moved, nil)
		if err == nil && len(bills) > 0 {
			err = tx.Step(func() error { return bills[0].open(tx) })
		}
		if err != nil {
			continue
		}
		from.jobs[waiting]--
		next.queue.jobs[waiting]++
		*j, o.queue = moved, next.queue.path
		j.queue = next.queue.number
		orders.Put(tx.Tx, o)
		j.queueUp(tx, &next.queue, &o)
		queues.Put(tx.Tx, next.queue)
		return true
	}
	j.end(tx, from, failed, reasonFunds)
	return true
}

// closeTab pays for the job's runs so far, releases the rest, and leaves the job without a tab.
func (j *record) closeTab(tx *command.Tx) {
	if j.tab == (command.ID{}) {
		return
	}
	j.settleTab(tx)
	before := *j
	j.tab, j.payer, j.unfunded = command.ID{}, "", false
	jobs.Put(tx.Tx, *j)
	if !before.owes(tx) {
		before.leaveTab(tx)
	}
}
