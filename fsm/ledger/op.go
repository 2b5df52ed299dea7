package ledger

import (
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// partialRetryTextFormat is the first format with the current wording of partialRetryError.
	partialRetryTextFormat = 2
	// redactedResultFormat is the first format in which an op returns the hashes of redacted documents.
	redactedResultFormat = 2
)

// operation tracks an op while it is applied. An op is a list of steps that succeeds or fails as a
// whole.
type operation struct {
	*book
	steps []*pb.Step
	// wrapError adds the identity of the failed step to an error.
	wrapError func(position int, s *pb.Step, err error) error
	// bodies holds the canonical encoding of each step, except for guards and transfers.
	bodies []string
	res    *pb.OpResponse
	// withExtraAccounts are the steps that may name accounts for which they wrote no journal entry. The
	// audit line lists those accounts separately.
	withExtraAccounts []*pb.Step
	// These fields cache lookups between steps: the caller's access to accounts, documents by id, and the
	// caller's access to the entries of earlier steps.
	relation     *related
	documents    map[string]document
	accessByStep map[string]*stepAccess
	// receiptEntries counts the payments listed in the op's receipts.
	receiptEntries int
	// receiptDescription is set when another domain issues a receipt.
	receiptDescription string
	// delivered allows a capture from a frozen payer: see CaptureDelivered.
	delivered bool
}

// stepResult is a step's part of the response: an amount and a document's hash, either of which may be
// empty.
type stepResult struct{ amount, hash string }

// op is the body of the Op command.
func op(tx *command.Tx, req *pb.OpRequest) (*pb.OpResponse, error) {
	return applySteps(tx, req.Steps, inStep)
}

// applySteps applies steps that have passed checkSteps. If all of them were applied before, it returns
// their original results. After an error, the caller must roll back the transaction.
func applySteps(tx *command.Tx, all []*pb.Step, wrapError func(int, *pb.Step, error) error) (*pb.OpResponse, error) {
	o := &operation{
		book: openBook(tx, len(all)), steps: all, wrapError: wrapError, bodies: make([]string, len(all)),
		res: &pb.OpResponse{Index: tx.Index, Results: make([]*pb.StepResult, 0, len(all))},
	}
	existing, err := o.findExistingSteps()
	if err != nil {
		return nil, err
	}
	if existing != nil {
		o.repeatResults(existing)
		o.redactHashes()
		return o.res, nil
	}
	for i, s := range o.steps {
		result, err := o.applyStep(i, s)
		if err != nil {
			return nil, wrapError(i, s, err)
		}
		o.res.Results = append(o.res.Results, &pb.StepResult{Index: tx.Index, Amount: result.amount, Hash: result.hash})
	}
	if err := o.close(); err != nil {
		return nil, err
	}
	o.redactHashes()
	if !slices.ContainsFunc(all, changesState) {
		return o.res, nil // not audited, or anyone could flood the audit log with guards
	}
	return o.res, tx.Grow(func() (bytes int, err error) {
		line := noteOnSteps(tx, all)
		line.Accounts = o.unchangedAccounts(accountsOfSteps(tx, o.withExtraAccounts))
		o.note(line)
		for _, p := range line.Accounts {
			bytes += len(p)
		}
		return bytes, nil
	})
}

// changesState reports whether a step writes anything. A guard only checks a condition.
func changesState(s *pb.Step) bool { return s.GetGuard() == nil }

func withoutGuards(all []*pb.Step) []*pb.Step {
	return slices.DeleteFunc(slices.Clone(all), func(s *pb.Step) bool { return !changesState(s) })
}

// checkSteps validates steps without reading the state.
func checkSteps(all []*pb.Step, wrapError func(int, *pb.Step, error) error) error {
	ids := make(idSet, len(all))
	entryCount := 0
	for i, s := range all {
		err := checkStepOrGuard(s, ids)
		entryCount += stepEntriesAtMost(s)
		if err == nil {
			err = checkEntryCount(entryCount)
		}
		if err != nil {
			return wrapError(i, s, err)
		}
	}
	return nil
}

func checkStepOrGuard(s *pb.Step, ids idSet) error {
	if g := s.GetGuard(); g != nil {
		return checkGuard(g)
	}
	kind, body := kindOf(s)
	if kind == nil {
		return fault.Invalid.New("the step is empty: set one kind of step, such as transfer")
	}
	if err := ids.add(body.GetId()); err != nil {
		return err
	}
	return kind.check(body)
}

// stepEntriesAtMost returns the maximum number of journal entries that a step can write.
func stepEntriesAtMost(s *pb.Step) int {
	kind, body := kindOf(s)
	if kind == nil {
		return 0
	}
	return kind.maxEntries(body)
}

// findExistingSteps returns the stored steps if the op is a retry, or nil if it is new. It returns a
// fault if an id was used for a different step or was refused before, or if only some of the steps
// exist.
func (o *operation) findExistingSteps() ([]*step, error) {
	existing := make([]*step, len(o.steps))
	var found, missing int
	for i, s := range o.steps {
		kind, body := kindOf(s)
		if kind == nil {
			continue // a guard has no id
		}
		stored, err := o.findExistingStep(i, kind, body)
		if (stored != nil || err != nil) && !o.hasAccess(s) {
			// A caller without access to the step must not learn what the id was used for.
			err = fault.Conflict.New("this id was already used: use a new id").With("field", "id")
		}
		if err != nil {
			return nil, o.wrapError(i, s, err)
		}
		existing[i] = stored
		if stored == nil {
			missing++
		} else {
			found++
		}
		if found > 0 && missing > 0 {
			return nil, o.wrapError(i, s, partialRetryError(o.tx, stored != nil))
		}
	}
	if found == 0 {
		return nil, nil
	}
	return existing, nil
}

// partialRetryError returns the fault for an op that mixes new steps with steps that were already
// applied. exists describes the first step that differs from those before it. Refusals are replicated,
// so the old format keeps its old wording.
func partialRetryError(tx *command.Tx, exists bool) error {
	what := "this step is new, but earlier steps were already made"
	if exists {
		what = "this step was already made, but earlier steps are new"
	}
	f := fault.Conflict.New("%s: resend an op with exactly the same steps", what)
	if tx.Format < partialRetryTextFormat {
		what = "it was not made before, and steps in front of it were"
		if exists {
			what = "it was made before, and steps in front of it were not"
		}
		f = fault.Conflict.New("%s: an op is sent again with the steps that it had", what)
	}
	return f.With("field", "steps")
}

func (o *operation) findExistingStep(i int, kind *stepKind, body identified) (*step, error) {
	if t, ok := body.(*pb.Transfer); ok {
		return o.findExistingTransfer(t)
	}
	o.bodies[i] = canonical(body.ProtoReflect())
	kv.MeterOf(o.tx).Charge(len(o.bodies[i]) / 4) // also pays for validating, auditing and hashing the body
	stored, ok := steps.Get(o.tx, kv.StringKey(body.GetId()))
	if !ok {
		return nil, failedBefore(o.tx, kind.name, body, func() string { return o.bodies[i] })
	}
	return &stored, mustBeSame(body, stored.kind, kind.name, stored.body, o.bodies[i])
}

// repeatResults fills the response to a retry with the original results.
func (o *operation) repeatResults(existing []*step) {
	for i, stored := range existing {
		r := &pb.StepResult{}
		if stored != nil {
			r = &pb.StepResult{Index: stored.first.Index, Amount: stored.amount, Hash: stored.hash, Existing: true}
			if t := o.steps[i].GetTransfer(); t != nil && stored.body == "" {
				r.Amount = o.plainAmount(stored)
			}
		}
		o.res.Results = append(o.res.Results, r)
	}
}

// redactHashes replaces each document's hash with the hash of the redacted text that the caller may see.
// With the full hash, the caller could find hidden names by guessing.
func (o *operation) redactHashes() {
	if o.tx.Format < redactedResultFormat {
		return
	}
	var visible *redactor
	for i, r := range o.res.Results {
		if r.Hash == "" {
			continue
		}
		if visible == nil {
			visible = newRedactor(o.tx, &o.tx.Caller, o.tx.Time)
		}
		_, body := kindOf(o.steps[i])
		r.Hash = visible.hash(body.GetId(), r.Hash)
	}
}

// plainAmount returns the amount of a plain transfer (see isPlain), which only its journal entry stores.
func (o *operation) plainAmount(stored *step) string {
	e, _ := entries.Get(o.tx, stored.first)
	return e.amount.Format(mustAsset(o.tx, accountOf(o.tx, e.debit).asset).scale)
}

// applyStep checks a guard, or applies a step and stores it under its id.
func (o *operation) applyStep(i int, s *pb.Step) (stepResult, error) {
	if g := s.GetGuard(); g != nil {
		return stepResult{}, o.guard(g)
	}
	kind, body := kindOf(s)
	o.current = stepContext{name: body.GetId(), effective: o.tx.Time}
	result, err := kind.apply(o, body)
	if o.current.entries == 0 || kind.hasExtraAccounts(body) {
		o.withExtraAccounts = append(o.withExtraAccounts, s)
	}
	if err != nil || kind.name == transferKind { // applyTransfer has already stored a transfer's step
		return result, err
	}
	o.storeStep(step{name: body.GetId(), kind: kind.name, body: o.bodies[i], amount: result.amount, hash: result.hash})
	return result, nil
}

// checkTransferStep validates a transfer inside an op.
func checkTransferStep(t *pb.Transfer) error {
	if t.Linked {
		return fault.Invalid.New(`"linked" cannot be used in an op: its steps already succeed or fail together`)
	}
	return checkTransfer(t, nil)
}

func (o *operation) applyTransferStep(t *pb.Transfer) (stepResult, error) {
	if err := o.maySpend(payersOf(t)...); err != nil {
		return stepResult{}, err
	}
	applied, err := o.applyTransfer(t)
	if err != nil {
		return stepResult{}, err
	}
	if applied.body == "" {
		applied.amount = o.plainAmount(&applied)
	}
	return stepResult{amount: applied.amount}, nil
}

// opRefused runs after an op was refused and rolled back. It stores the failure, and adds the audit
// note.
func opRefused(tx *command.Tx, req *pb.OpRequest, refusal *fault.Fault) *fault.Fault {
	if s := stepToBlame(tx, req.Steps, refusal); s != nil {
		kind, body := kindOf(s)
		refusal = storeFailure(tx, refusal, kind.name, body.GetId(), canonical(body.ProtoReflect()))
	}
	line := noteOnSteps(tx, req.Steps)
	auditedSteps := refusedFirst(req.Steps, withoutGuards(req.Steps), refusal)
	line.Accounts = unionOfPaths(uniqueAccountPaths(refusal.Details["path"]), accountsOfSteps(tx, auditedSteps))
	if tx.Format >= fullAuditFormat && len(req.Steps) > maxAuditRefused {
		line.Accounts = mergeRefusedAccounts(line.Accounts, accountsOfSteps(tx, req.Steps))
	}
	tx.Note(line)
	return refusal
}

// stepToBlame returns the step under whose id a refusal is stored, or nil if it is not stored.
//
// Normally that is the step that failed. If a guard or the op as a whole failed, it is the first step
// with an id, provided that the caller has access to that step. Otherwise anyone could block other
// people's ids. A missed deadline is never stored, because a retry misses it too.
func stepToBlame(tx *command.Tx, all []*pb.Step, refusal *fault.Fault) *pb.Step {
	if !shouldStoreRefusal(refusal) {
		return nil
	}
	if at, ok := positionOf(refusal, len(all)); ok {
		if kind, _ := kindOf(all[at]); kind != nil {
			return all[at]
		}
		if _, isDeadline := all[at].GetGuard().GetGuard().(*pb.Guard_NotAfterUnixNanos); isDeadline {
			return nil
		}
	}
	for _, s := range all {
		if kind, _ := kindOf(s); kind == nil {
			continue
		}
		o := &operation{book: openBook(tx, 0)}
		if o.hasAccess(s) {
			return s
		}
		break
	}
	return nil
}

// inStep adds a step's position, kind and id to an error.
func inStep(position int, s *pb.Step, err error) error {
	what := "step " + strconv.Itoa(position) + " (" + kindName(s)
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
