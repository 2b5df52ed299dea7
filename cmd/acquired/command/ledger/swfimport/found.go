package swfimport

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/swf"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// numbersPage is the number of job numbers in one lookup.
const numbersPage = 1000

// bookedJob is the ledger's record of a job from an earlier import: a hold, or a charge if ended is set.
type bookedJob struct {
	// ordinal distinguishes the jobs that share a number, counting from 1. See idOf.
	ordinal              int
	ended                bool
	debit, credit, asset string
	// amount is the amount charged, or the amount that is still held.
	amount *big.Int
	// at is the time when the charge took effect or the hold was placed, in nanoseconds since 1970.
	at int64
	// run is parsed from the step's description. It is valid if known is set: imports before format 2 wrote
	// no description.
	run   run
	known bool
	// taken is set if the record is matched with a job already, or is a closed hold, which matches none.
	taken bool
}

// foundJob says how far a job has been imported: begun if it has a hold, and ended if it is charged.
type foundJob struct {
	ordinal      int
	begun, ended bool
	// held is the amount reserved for a job that is not charged yet.
	held *big.Int
}

// metered sums up the charges at one price.
type metered struct {
	jobs, coreSeconds uint64
	amount            *big.Int
}

func (m *metered) add(coreSeconds uint64, amount *big.Int) {
	m.jobs++
	m.coreSeconds += coreSeconds
	m.amount.Add(m.amount, amount)
}

// foundUser sums up a user's holds and charges in the ledger.
type foundUser struct {
	// open counts all open holds that debit the account, including those from outside this log.
	open int
	// paid is the total charged for the log's jobs. priced is the part that was charged at this import's
	// price. undescribed is the part charged by an early release, which did not record its price.
	paid                *big.Int
	priced, undescribed metered
}

// foundJobs is the part of a log that the ledger already has.
type foundJobs struct {
	// jobs and users have the same positions as in jobLog.
	jobs  []foundJob
	users []foundUser
	// charged counts the charged jobs. Of those, changed have since changed in the log, and repriced were
	// charged at another price.
	charged, changed, repriced uint64
	// received is the total credited to the payee.
	received *big.Int
	// changeNotes has a message for each changed job.
	changeNotes []string
}

// emptyFound returns the foundJobs of a log that has never been imported.
func (l *jobLog) emptyFound() foundJobs {
	f := foundJobs{jobs: make([]foundJob, len(l.jobs)), users: make([]foundUser, len(l.users)), received: new(big.Int)}
	for user := range f.users {
		f.users[user] = foundUser{paid: new(big.Int), priced: metered{amount: new(big.Int)}, undescribed: metered{amount: new(big.Int)}}
	}
	for _, group := range l.groups() {
		for at, position := range group {
			f.jobs[position].ordinal = at + 1
		}
	}
	return f
}

// paid returns the total that all users have paid.
func (f *foundJobs) paid() *big.Int {
	sum := new(big.Int)
	for _, user := range f.users {
		sum.Add(sum, user.paid)
	}
	return sum
}

// readLedger looks up the holds and charges that this or an earlier import made for the log. It fills in
// i.found, and lists the remaining events in i.pending.
func (i *importer) readLedger(ctx context.Context) error {
	ctx = client.WithRead(ctx, client.Latest)
	i.found = i.log.emptyFound()
	holds := make(map[string]*pb.HoldResponse)
	for user := range i.log.users {
		if err := i.findHolds(ctx, user, holds); err != nil {
			return err
		}
	}
	for groups := range slices.Chunk(i.log.groups(), numbersPage) {
		found, err := i.findBooked(ctx, groups, holds)
		if err != nil {
			return err
		}
		for at, group := range groups {
			i.match(group, found[at])
		}
	}
	for user := range i.found.users {
		i.found.repriced += i.found.users[user].adoptUndescribed(i.price)
	}
	i.pending = i.pending[:0]
	for _, e := range i.log.events() {
		job := i.found.jobs[e.job()]
		if !job.ended && (e.ends() || !job.begun) {
			i.pending = append(i.pending, e)
		}
	}
	return nil
}

// adoptUndescribed counts an early release's charges as made at the given price, if their total fits that
// price. Otherwise it returns their number, as jobs that had another price.
func (u *foundUser) adoptUndescribed(price swf.Price) (repriced uint64) {
	if price.Total(u.undescribed.coreSeconds).Cmp(u.undescribed.amount) != 0 {
		return u.undescribed.jobs
	}
	u.priced.coreSeconds += u.undescribed.coreSeconds
	u.priced.amount.Add(u.priced.amount, u.undescribed.amount)
	return 0
}

// findHolds counts the open holds that debit a user's account, and adds those of this log to holds.
func (i *importer) findHolds(ctx context.Context, user int, holds map[string]*pb.HoldResponse) error {
	account := i.account(i.log.users[user])
	err := bookkeeping.EachHold(ctx, i.client, &pb.HoldsRequest{Account: account}, func(h *pb.HoldResponse) {
		if h.Debit != account {
			return
		}
		i.found.users[user].open++
		if strings.HasPrefix(h.Id, i.idPrefix()) {
			holds[h.Id] = h
		}
	})
	if errors.Is(err, fault.NotFound) {
		return nil
	}
	return err
}

// findBooked returns the ledger's records for each group of jobs that share a number.
//
// Ordinals are used consecutively, but a ledger that was moved to another cluster lacks its charges of zero.
// So each round looks up two ordinals, and a group is finished when neither exists.
func (i *importer) findBooked(ctx context.Context, groups [][]int32, holds map[string]*pb.HoldResponse) ([][]*bookedJob, error) {
	type place struct{ group, ordinal int }
	found := make([][]*bookedJob, len(groups))
	left := make([]int, len(groups)) // the unfinished groups
	for group := range left {
		left[group] = group
	}
	for ordinal := 1; len(left) > 0; ordinal += 2 {
		request := &pb.LookupRequest{Unposted: true}
		places := make(map[string]place)
		for _, group := range left {
			for _, ordinal := range []int{ordinal, ordinal + 1} {
				id := i.idOf(i.log.jobs[groups[group][0]].number, ordinal)
				request.Ids = append(request.Ids, id, id+useSuffix)
				places[id] = place{group, ordinal}
			}
		}
		steps, err := i.lookUp(ctx, request, holds)
		if err != nil {
			return nil, err
		}
		for _, stepID := range request.Ids {
			id, ended := strings.CutSuffix(stepID, useSuffix)
			step, ok := steps[stepID]
			if !ok {
				continue
			}
			at := places[id]
			b, err := newBooked(at.ordinal, step, ended, holds[id])
			if err != nil {
				return nil, err
			}
			if all := found[at.group]; len(all) > 0 && all[len(all)-1].ordinal == at.ordinal {
				found[at.group] = all[:len(all)-1] // the charge replaces its hold
			}
			found[at.group] = append(found[at.group], b)
		}
		left = slices.DeleteFunc(left, func(group int) bool {
			all := found[group]
			return len(all) == 0 || all[len(all)-1].ordinal < ordinal
		})
	}
	return found, nil
}

// lookUp returns the requested holds and charges that exist, by id.
//
// Another import may be charging the same log, so a hold can be missing from holds. If it is open, it was
// placed since, and lookUp adds it. If it is closed, its charge (if any) exists by now, and is looked up
// again.
func (i *importer) lookUp(ctx context.Context, request *pb.LookupRequest, holds map[string]*pb.HoldResponse) (map[string]*pb.RecordedTransfer, error) {
	steps := make(map[string]*pb.RecordedTransfer)
	add := func(request *pb.LookupRequest) error {
		answer, err := i.client.Ledger.Lookup(ctx, request)
		for _, step := range answer.GetTransfers() {
			steps[step.Transfer.Id] = step
		}
		return err
	}
	if err := add(request); err != nil {
		return nil, err
	}
	closed := &pb.LookupRequest{Unposted: true}
	for id := range steps {
		if strings.HasSuffix(id, useSuffix) || steps[id+useSuffix] != nil || holds[id] != nil {
			continue
		}
		hold, err := i.client.Ledger.Hold(ctx, &pb.HoldRequest{Id: id})
		switch {
		case err != nil:
			return nil, err
		case hold.State == "open":
			holds[id] = hold
		default:
			closed.Ids = append(closed.Ids, id+useSuffix)
		}
	}
	if len(closed.Ids) == 0 {
		return steps, nil
	}
	return steps, add(closed)
}

// newBooked converts a recorded step. h is the open hold, if there is one. A hold that is closed without a
// charge was released or has expired, and can never be charged.
func newBooked(ordinal int, step *pb.RecordedTransfer, ended bool, h *pb.HoldResponse) (b *bookedJob, err error) {
	t := step.Transfer
	b = &bookedJob{ordinal: ordinal, ended: ended, debit: t.Debit, credit: t.Credit, asset: t.Asset, at: t.EffectiveUnixNanos}
	if b.at == 0 {
		b.at = step.UnixNanos
	}
	amount, description := t.Amount, t.Description
	switch {
	case !ended && h == nil:
		b.taken = true
	case !ended:
		amount, description = h.Remaining, h.Description
	}
	b.run, b.known = parseRun(description)
	b.amount, err = bookkeeping.ParseMinor(amount)
	return b, err
}

// match pairs the jobs that share a number with the ledger's records, exact matches first. Unmatched jobs get
// the ordinals after the last one in use.
func (i *importer) match(group []int32, all []*bookedJob) {
	left := slices.Clone(group)
	for _, like := range []likeness{same, changed} {
		left = slices.DeleteFunc(left, func(position int32) bool {
			at := slices.IndexFunc(all, func(b *bookedJob) bool { return !b.taken && i.compareWithJob(b, position) == like })
			if at < 0 {
				return false
			}
			all[at].taken = true
			i.recordMatch(position, all[at], like)
			return true
		})
	}
	next := 1
	if len(all) > 0 {
		next = all[len(all)-1].ordinal + 1
	}
	for at, position := range left {
		i.found.jobs[position].ordinal = next + at
	}
}

// compareWithJob reports how well a record matches the job at a position. An open hold can match only if it
// has the job's payer and payee.
func (i *importer) compareWithJob(b *bookedJob, position int32) likeness {
	job := &i.log.jobs[position]
	account := i.account(i.log.users[job.user])
	if !b.ended && (b.debit != account || b.credit != i.flags.payee) {
		return differentJob
	}
	return b.compare(job, i.log, account)
}

// recordMatch adds a job's matching record to i.found.
func (i *importer) recordMatch(position int32, b *bookedJob, like likeness) {
	job, found := &i.log.jobs[position], &i.found.jobs[position]
	*found = foundJob{ordinal: b.ordinal, begun: true, ended: b.ended}
	if !b.ended {
		found.held = b.amount
		return
	}
	i.found.charged++
	user := &i.found.users[job.user]
	if b.debit == i.account(i.log.users[job.user]) {
		user.paid.Add(user.paid, b.amount)
	}
	if b.credit == i.flags.payee {
		i.found.received.Add(i.found.received, b.amount)
	}
	switch {
	case like == changed:
		i.found.changed++
		i.found.changeNotes = append(i.found.changeNotes, i.describeChange(job, b))
	case !b.known:
		user.undescribed.add(job.coreSeconds, b.amount)
	case b.run.price == i.flags.price || samePrice(b.run.price, i.flags.price, i.scale):
		user.priced.add(job.coreSeconds, b.amount)
	default:
		i.found.repriced++
	}
}

// describeChange returns the message for a charged job that has since changed in the log.
func (i *importer) describeChange(job *loggedJob, b *bookedJob) string {
	was := "ended " + moment{b.at / 1e9, true}.String()
	if b.known {
		was = b.run.String()
	}
	return fmt.Sprintf("line %d: job %d keeps its earlier charge, %s %s from %s: %s. The log now says: %s. If necessary, correct it with acquired ledger refund %s",
		job.line, job.number, swf.FormatMinor(b.amount, i.scale), b.asset, b.debit, was, i.runOf(job), i.idOf(job.number, b.ordinal)+useSuffix)
}

// idPrefix returns the prefix of the ids of all steps for this log.
func (i *importer) idPrefix() string { return "swf:" + i.flags.name + ":" }

// useSuffix is appended to a hold's id to form the id of its charge.
const useSuffix = ":use"

// idOf returns the id of the hold for a job number. The ordinal distinguishes jobs with the same number,
// because a scheduler may restart its numbering.
func (i *importer) idOf(number int64, ordinal int) string {
	id := i.idPrefix() + strconv.FormatInt(number, 10)
	if ordinal > 1 {
		id += "~" + strconv.Itoa(ordinal)
	}
	return id
}

// holdID returns the id of a job's hold, which is also the prefix of the ids of its later steps.
func (i *importer) holdID(position int) string {
	return i.idOf(i.log.jobs[position].number, i.found.jobs[position].ordinal)
}

// isStepConflict reports whether an op was refused because its ids exist with other contents. This happens if
// the steps of an interrupted import reach the cluster after readLedger.
func isStepConflict(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind == fault.Conflict && f.Details["field"] != ""
}
