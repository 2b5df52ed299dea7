package ledger

import (
	"slices"
	"strconv"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// operation is an op that is being made.
type operation struct {
	*book
	steps []*pb.Step
	// about says which step an error is about.
	about func(position int, s *pb.Step, err error) error
	// bodies are what the steps say, in canonical bytes, as far as it was needed.
	bodies []string
	res    *pb.OpResponse
	// wider are the steps that may name more accounts than their entries.
	wider []*pb.Step
	// What was found before, by earlier steps of the op: what the caller has to do with,
	// documents, and what other steps moved.
	relation  *related
	documents map[string]document
	moved     map[string]*moved
	// receipted counts the payments that receipts of the op list.
	receipted int
	// paidFor is the description in a receipt that a domain issues.
	paidFor string
	// delivered is set by CaptureDelivered.
	delivered bool
}

// result is what a step gives beside its entries.
type result struct{ amount, hash string }

func op(tx *command.Tx, req *pb.OpRequest) (*pb.OpResponse, error) {
	return makeSteps(tx, req.Steps, inStep)
}

// makeSteps makes steps that checkSteps let through, all or none.
func makeSteps(tx *command.Tx, all []*pb.Step, about func(int, *pb.Step, error) error) (*pb.OpResponse, error) {
	o := &operation{
		book: openBook(tx, len(all)), steps: all, about: about, bodies: make([]string, len(all)),
		res: &pb.OpResponse{Index: tx.Index, Results: make([]*pb.StepResult, 0, len(all))},
	}
	stand, err := o.claim()
	if err != nil {
		return nil, err
	}
	if stand != nil {
		o.answerAgain(stand)
		o.hideHashes()
		return o.res, nil
	}
	for i, s := range o.steps {
		made, err := o.make(i, s)
		if err != nil {
			return nil, about(i, s, err)
		}
		o.res.Results = append(o.res.Results, &pb.StepResult{Index: tx.Index, Amount: made.amount, Hash: made.hash})
	}
	if err := o.close(); err != nil {
		return nil, err
	}
	o.hideHashes()
	if !slices.ContainsFunc(all, makes) {
		return o.res, nil // anybody can send any number of them
	}
	return o.res, tx.Grow(func() (bytes int, err error) {
		line := noteOnSteps(tx, all)
		line.Accounts = o.unmoved(accountsOfSteps(tx, o.wider))
		o.note(line)
		for _, p := range line.Accounts {
			bytes += len(p)
		}
		return bytes, nil
	})
}

// makes says whether a step is more than a guard, of which no line says anything.
func makes(s *pb.Step) bool { return s.GetGuard() == nil }

func unguarded(all []*pb.Step) []*pb.Step {
	return slices.DeleteFunc(slices.Clone(all), func(s *pb.Step) bool { return !makes(s) })
}

// checkSteps refuses what is wrong in any state.
func checkSteps(all []*pb.Step, about func(int, *pb.Step, error) error) error {
	ids, made := make(idSet, len(all)), 0
	for i, s := range all {
		err := checkOne(s, ids)
		if made += stepEntriesAtMost(s); err == nil {
			err = checkEntries(made)
		}
		if err != nil {
			return about(i, s, err)
		}
	}
	return nil
}

func checkOne(s *pb.Step, ids idSet) error {
	if g := s.GetGuard(); g != nil {
		return checkGuard(g)
	}
	kind, body := kindOf(s)
	if kind == nil {
		return fault.Invalid.New("the step has no kind: it must be one of those in the API")
	}
	if err := ids.add(body.GetId()); err != nil {
		return err
	}
	return kind.check(body)
}

// stepEntriesAtMost is how many entries the step can come to.
func stepEntriesAtMost(s *pb.Step) int {
	kind, body := kindOf(s)
	if kind == nil {
		return 0
	}
	return kind.entries(body)
}

// claim gives the steps that stand under the ids of the op, when they all do. It
// refuses ids that were used for something else, or failed before, or of which
// only some stand.
func (o *operation) claim() ([]*step, error) {
	stand, standing, missing := make([]*step, len(o.steps)), 0, 0
	for i, s := range o.steps {
		kind, body := kindOf(s)
		if kind == nil {
			continue
		}
		was, err := o.claimStep(i, kind, body)
		if (was != nil || err != nil) && !o.concerned(s) {
			err = fault.Conflict.New("the id was used before").With("field", "id")
		}
		if err != nil {
			return nil, o.about(i, s, err)
		}
		if stand[i] = was; was == nil {
			missing++
		} else {
			standing++
		}
		if standing > 0 && missing > 0 {
			return nil, o.about(i, s, halfStands(o.tx, was != nil))
		}
	}
	if standing == 0 {
		return nil, nil
	}
	return stand, nil
}

// halfStands refuses an op of which some steps were made before and others not. It is about
// the first step that differs from those before it. Until format 2 nodes of an older release
// may keep the same refusal, so its words are theirs.
func halfStands(tx *command.Tx, made bool) error {
	what := "this step is new, but earlier steps were already made"
	if made {
		what = "this step was already made, but earlier steps are new"
	}
	f := fault.Conflict.New("%s: resend an op with exactly the same steps", what)
	if tx.Format < 2 {
		what = "it was not made before, and steps in front of it were"
		if made {
			what = "it was made before, and steps in front of it were not"
		}
		f = fault.Conflict.New("%s: an op is sent again with the steps that it had", what)
	}
	return f.With("field", "steps")
}

func (o *operation) claimStep(i int, kind *stepKind, body identified) (*step, error) {
	if t, ok := body.(*pb.Transfer); ok {
		return o.claimTransfer(t)
	}
	o.bodies[i] = canonical(body.ProtoReflect())
	kv.MeterOf(o.tx).Charge(len(o.bodies[i]) / 4) // it is also checked, quoted and hashed
	was, ok := steps.Get(o.tx, kv.StringKey(body.GetId()))
	if !ok {
		return nil, failedBefore(o.tx, kind.name, body, func() string { return o.bodies[i] })
	}
	return &was, mustBeSame(body, was.kind, kind.name, was.body, o.bodies[i])
}

// answerAgain gives the results of the steps as they were when they were made.
func (o *operation) answerAgain(stand []*step) {
	for i, was := range stand {
		r := &pb.StepResult{}
		if was != nil {
			r = &pb.StepResult{Index: was.first.Index, Amount: was.amount, Hash: was.hash, Existing: true}
			if t := o.steps[i].GetTransfer(); t != nil && was.body == "" {
				r.Amount = o.plainAmount(was)
			}
		}
		o.res.Results = append(o.res.Results, r)
	}
}

// hideHashes answers the hashes of documents as the caller is shown these: that of what it
// may not know would tell it, by trial.
func (o *operation) hideHashes() {
	if o.tx.Format < 2 {
		return
	}
	var told *names
	for i, r := range o.res.Results {
		if r.Hash == "" {
			continue
		}
		if told == nil {
			told = namesTo(o.tx, &o.tx.Caller, o.tx.Time)
		}
		_, body := kindOf(o.steps[i])
		r.Hash = told.hash(body.GetId(), r.Hash)
	}
}

func (o *operation) plainAmount(was *step) string {
	e, _ := entries.Get(o.tx, was.first)
	return e.amount.Format(mustAsset(o.tx, accountOf(o.tx, e.debit).asset).scale)
}

// make makes a step.
func (o *operation) make(i int, s *pb.Step) (result, error) {
	if g := s.GetGuard(); g != nil {
		return result{}, o.guard(g)
	}
	kind, body := kindOf(s)
	o.now = origin{name: body.GetId(), effective: o.tx.Time}
	made, err := kind.make(o, body)
	if o.now.entries == 0 || kind.isWider(body) {
		o.wider = append(o.wider, s)
	}
	if err != nil || kind.name == transferKind { // which keeps itself
		return made, err
	}
	o.keepStep(step{name: body.GetId(), kind: kind.name, body: o.bodies[i], amount: made.amount, hash: made.hash})
	return made, nil
}

// checkTransferStep is checkTransfer for a transfer that is a step.
func checkTransferStep(t *pb.Transfer) error {
	if t.Linked {
		return fault.Invalid.New("linked is only for lists with chains: an op is made whole or not at all")
	}
	return checkTransfer(t, nil)
}

func (o *operation) makeTransferStep(t *pb.Transfer) (result, error) {
	if err := o.maySpend(payersOf(t)...); err != nil {
		return result{}, err
	}
	made, err := o.makeTransfer(t)
	if err != nil {
		return result{}, err
	}
	if made.body == "" {
		made.amount = o.plainAmount(&made)
	}
	return result{amount: made.amount}, nil
}

func opRefused(tx *command.Tx, req *pb.OpRequest, refusal *fault.Fault) *fault.Fault {
	if s := stepToBlame(tx, req.Steps, refusal); s != nil {
		kind, body := kindOf(s)
		refusal = keepFailure(tx, refusal, kind.name, body.GetId(), canonical(body.ProtoReflect()))
	}
	line := noteOnSteps(tx, req.Steps)
	line.Accounts = joined(named(refusal.Details["path"]), accountsOfSteps(tx, foremost(req.Steps, unguarded(req.Steps), refusal)))
	if tx.Format >= 4 && len(req.Steps) > maxAuditRefused {
		line.Accounts = atMostRefused(line.Accounts, accountsOfSteps(tx, req.Steps))
	}
	tx.Note(line)
	return refusal
}

// stepToBlame gives the step under whose id a refusal is kept; nil is none. It is the step
// that was refused, for which the caller was found to have access. For a guard, and for
// what the op as a whole left behind, it is the first that has an id, if the caller has
// to do with it. That a time is over stays so by itself, and whoever sends a guard can
// have it refused so: it is not kept.
func stepToBlame(tx *command.Tx, all []*pb.Step, refusal *fault.Fault) *pb.Step {
	if !isKept(refusal) {
		return nil
	}
	if at, ok := positionOf(refusal, len(all)); ok {
		if kind, _ := kindOf(all[at]); kind != nil {
			return all[at]
		}
		if _, over := all[at].GetGuard().GetGuard().(*pb.Guard_NotAfterUnixNanos); over {
			return nil
		}
	}
	for _, s := range all {
		if kind, _ := kindOf(s); kind == nil {
			continue
		}
		if (&operation{book: openBook(tx, 0)}).concerned(s) {
			return s
		}
		break
	}
	return nil
}

// inStep says which step of the op an error is about.
func inStep(position int, s *pb.Step, err error) error {
	what := "step " + strconv.Itoa(position) + " (" + nameOf(s)
	if _, body := kindOf(s); body != nil {
		what += " " + fault.Quote(body.GetId())
	}
	return inPosition(position, fault.In(what+")", err))
}

// onlyEndsOrRenews reports whether an op does nothing but settle or extend holds, and cancel cheques.
// Other schedulers use these steps to keep and end their running jobs.
func onlyEndsOrRenews(req *pb.OpRequest) bool {
	for _, step := range req.Steps {
		switch step.GetStep().(type) {
		case *pb.Step_Guard, *pb.Step_Capture, *pb.Step_Release, *pb.Step_Extend, *pb.Step_CancelCheque:
		default:
			return false
		}
	}
	return true
}
