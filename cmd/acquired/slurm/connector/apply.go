package connector

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// changeBudget is how long a round may spend on adding accounts and users. The next round continues.
	changeBudget = 20 * time.Second
	// sacctmgr spends about 0.2 s on each change, nearly all of it waiting, so several run at once.
	parallelWriters = 32
	namesInAChange  = 200
	// accountsOfAUser is to how many accounts one change adds a user. Slurm 22.05 renumbers its whole tree for
	// each, and hundreds of those in one transaction can stall MariaDB for minutes.
	accountsOfAUser = 5
	// associationsInAnAddition keeps a change that adds users well within toolTimeout. One that timed out
	// would be tried again in every round.
	associationsInAnAddition = 40
)

// A toolCall is one command of Slurm, which makes some changes.
type toolCall struct {
	name    string
	args    []string
	changes []*Change
}

func sacctmgrCall(changes []*Change, args ...string) *toolCall {
	return &toolCall{"sacctmgr", slices.Concat([]string{"--immediate", "--quiet"}, args, changes[0].set), changes}
}

// apply makes the changes that do not wait for confirmation. It stores the site's original settings before it changes
// them, and deletes them only after they are restored, so the connector can be killed at any time. If Slurm refuses a
// change, only the changes that depend on it are skipped.
func (r *round) apply(ctx context.Context, c *changes) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	blocked := r.runAtOnce(ctx, r.modifyCalls(c.blocks))
	cancelled := r.runAtOnce(ctx, cancelCalls(c.cancels))
	opened := r.runAtOnce(ctx, r.modifyCalls(c.limits))
	// Restore old limits and unblock users only if all new limits are in force.
	if opened == nil {
		opened = r.runAtOnce(ctx, r.modifyCalls(slices.Concat(c.limitsBack, c.unblocks)))
	}
	added := r.runInTurn(ctx, slices.Concat(coordinatorCalls(c.coordinators), r.accountCalls(c.accounts), r.memberCalls(c.members), r.defaultCalls(c.defaults)))
	return errors.Join(blocked, cancelled, opened, added, r.save(ctx))
}

// group batches the changes that are not held. A batch has at most size changes, all with the same label and the same
// sacctmgr settings.
func group(changes []*Change, size int, label func(*Change) string) (groups [][]*Change) {
	open := make(map[string]int)
	for _, c := range changes {
		if c.Held {
			continue
		}
		key := label(c) + " " + strings.Join(c.set, " ")
		at, ok := open[key]
		if !ok || len(groups[at]) == size {
			at, groups = len(groups), append(groups, nil)
			open[key] = at
		}
		groups[at] = append(groups[at], c)
	}
	return groups
}

func accountOf(c *Change) string { return c.Account }
func userOf(c *Change) string    { return c.User }

// list returns the distinct values of a field, separated by commas.
func list(changes []*Change, field func(*Change) string) string {
	var values []string
	for _, c := range changes {
		if !slices.Contains(values, field(c)) {
			values = append(values, field(c))
		}
	}
	return strings.Join(values, ",")
}

func (r *round) modifyCalls(changes []*Change) (calls []*toolCall) {
	place := func(c *Change) string {
		if c.User == "" {
			return ""
		}
		return c.Account + " " + c.Partition
	}
	for _, g := range group(changes, namesInAChange, place) {
		where := []string{"account", "where", "name=" + list(g, accountOf)}
		if first := g[0]; first.User != "" {
			// Without the quotes, an empty partition would select all partitions in some versions.
			where = []string{"user", "where", "name=" + list(g, userOf), "account=" + first.Account, `partition="` + first.Partition + `"`}
		}
		calls = append(calls, sacctmgrCall(g, slices.Concat([]string{"modify"}, where, []string{"cluster=" + r.cluster, "set"})...))
	}
	return calls
}

// cancelCalls returns scancel calls that list job ids, so that only the jobs that were counted and logged are
// cancelled.
func cancelCalls(changes []*Change) (calls []*toolCall) {
	for _, c := range changes {
		for ids := range slices.Chunk(c.jobs, 1000) {
			if !c.Held {
				args := append([]string{"--quiet", "--state=PENDING", "--account=" + c.Account}, ids...)
				calls = append(calls, &toolCall{"scancel", args, []*Change{c}})
			}
		}
	}
	return calls
}

func (r *round) defaultCalls(changes []*Change) (calls []*toolCall) {
	for _, g := range group(changes, namesInAChange, accountOf) {
		calls = append(calls, sacctmgrCall(g, "modify", "user", "where", "name="+list(g, userOf), "cluster="+r.cluster, "set"))
	}
	return calls
}

func (r *round) accountCalls(changes []*Change) (calls []*toolCall) {
	for _, g := range group(changes, namesInAChange, func(*Change) string { return "" }) {
		calls = append(calls, sacctmgrCall(g, "add", "account", "name="+list(g, accountOf), "cluster="+r.cluster))
	}
	return calls
}

// memberCalls returns the calls that add users to accounts. Users who lack the same accounts share a call. If a user
// has no default account, the user's first call also sets one, and runs before the other calls.
func (r *round) memberCalls(changes []*Change) (calls []*toolCall) {
	var labels []string
	together, seen := make(map[string][][]*Change), make(map[string]bool)
	for _, g := range group(changes, accountsOfAUser, userOf) {
		label, user := list(g, accountOf)+" "+strings.Join(g[0].set, " "), strings.ToLower(g[0].User)
		if !seen[user] && r.defaults[user] == "" {
			label = defaultAccount + " " + label
		}
		if seen[user] = true; together[label] == nil {
			labels = append(labels, label)
		}
		together[label] = append(together[label], g)
	}
	isFirst := func(label string) bool { return strings.HasPrefix(label, defaultAccount+" ") }
	firsts := slices.DeleteFunc(slices.Clone(labels), func(label string) bool { return !isFirst(label) })
	for _, label := range slices.Concat(firsts, slices.DeleteFunc(labels, isFirst)) {
		accountsOfEach := len(together[label][0])
		for users := range slices.Chunk(together[label], associationsInAnAddition/accountsOfEach) {
			g := slices.Concat(users...)
			args := []string{"add", "user", "name=" + list(g, userOf), "account=" + list(g, accountOf), "cluster=" + r.cluster}
			if isFirst(label) {
				args = append(args, defaultAccount+"="+g[0].Account)
			}
			calls = append(calls, sacctmgrCall(g, args...))
		}
	}
	return calls
}

// runAtOnce runs calls that do not change the shape of the account tree. It tries all of them.
func (r *round) runAtOnce(ctx context.Context, calls []*toolCall) error {
	var failed []error
	for wave := range slices.Chunk(calls, 4*parallelWriters) {
		if err := r.renewLease(ctx); err != nil {
			return err
		}
		var writers errgroup.Group
		writers.SetLimit(parallelWriters)
		results := make([]error, len(wave))
		for i, call := range wave {
			writers.Go(func() error {
				_, results[i] = runTool(ctx, call.name, call.args...)
				return nil
			})
		}
		_ = writers.Wait()
		for i, call := range wave {
			if results[i] == nil {
				r.noteDone(ctx, call)
			} else {
				failed = append(failed, call.describe(results[i]))
			}
		}
	}
	if len(failed) > 1 {
		return fmt.Errorf("%w, and %d more changes failed", failed[0], len(failed)-1)
	}
	return errors.Join(failed...)
}

// runInTurn runs one call at a time, because concurrent additions can corrupt the account tree of older versions of
// Slurm. In an ordinary round, a refused call is recorded as a problem, and the remaining calls still run.
func (r *round) runInTurn(ctx context.Context, calls []*toolCall) error {
	until := time.Now().Add(changeBudget)
	for _, call := range calls {
		if time.Now().After(until) && !r.releasing {
			return nil
		}
		if err := r.renewLease(ctx); err != nil {
			return err
		}
		_, err := runTool(ctx, call.name, call.args...)
		switch {
		case err == nil:
			r.noteDone(ctx, call)
			r.added = true
		case ctx.Err() != nil || r.releasing:
			return call.describe(err)
		default:
			r.layout.problem("%v", call.describe(err))
		}
	}
	return nil
}

func (c *toolCall) describe(err error) error {
	return fmt.Errorf("cannot %s (%s): %w", c.changes[0].Action, c.changes[0].key(), err)
}

func (r *round) noteDone(ctx context.Context, call *toolCall) {
	for _, c := range call.changes {
		if c.done != nil {
			c.done()
		}
		message := "changed Slurm"
		if c.Action == actionLimit {
			message = "set a limit"
		}
		r.log.InfoContext(ctx, message, "action", c.Action, "association", c.key().String(), "detail", c.Detail)
		if c.note != "" {
			r.log.WarnContext(ctx, c.note)
		}
	}
}
