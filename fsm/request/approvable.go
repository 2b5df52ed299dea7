package request

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file rejects a new request for approval early if no approver could run its command. It finds out with a dry
// run of the command, so commands need no separate validation. Any user (the asker) can request any command, so the
// result of the check must not reveal anything that the asker may not View or Read.

// checkBudget limits the work of the check, so that enough of the command's budget remains to store the request.
const checkBudget = worklimit.Command / 2

// anyOperator is a made-up caller who stands for the most powerful approver. It has no node in the tree.
var anyOperator = command.Caller{Principal: tree.Users + "/~operator", Operator: true}

// checkApprovable refuses a request that nobody could approve now, and warns if it cannot tell.
func (r *request) checkApprovable(tx *command.Tx) (warnings []string, refusal error) {
	d, req, err := r.decode(tx.Commands)
	if err != nil {
		return nil, err
	}
	finished := tx.Within(checkBudget, func() {
		if p := firstUncertain(tx, req); p != "" {
			warnings = []string{"the request was not checked, because you cannot see whether " + string(p) + " exists"}
			return
		}
		refusal = certainRefusal(tx, d, req)
	})
	if !finished {
		return []string{"the request was not checked, because that is too much work"}, nil
	}
	return warnings, refusal
}

// firstUncertain returns the first path in the command that the caller cannot see, but that may exist. A missing
// path counts too if its nearest existing ancestor is hidden or has a hidden child. The caller therefore cannot
// tell a hidden node from a missing one.
func firstUncertain(tx *command.Tx, req proto.Message) path.Path {
	sees := acl.MayOne(tx, &tx.Caller, tx.Time, command.View)
	newProject, _ := req.(*pb.CreateProjectRequest)
	searched := make(map[path.Path]bool)
	for _, p := range namedPaths(tx, req) {
		// Projects are hidden from all but their members, yet an applicant must learn that a name is taken.
		isNewProject := string(p) == newProject.GetPath() && (p.Parent() == tree.Projects || sees(p.Parent()))
		if p == tx.Caller.Principal || sees(p) || isNewProject {
			continue
		}
		above := tree.Nearest(tx, p).Path
		if !sees(above) {
			return p
		}
		if searched[above] {
			continue
		}
		searched[above] = true
		for child := range tree.Children(tx, above, "") {
			if !sees(child.Path) {
				return p
			}
		}
	}
	return ""
}

// lasting lists the kinds of refusals that do not go away with time. A lack of funds or quota is not among them,
// because those can still arrive before the approval.
var lasting = []fault.Kind{fault.Invalid, fault.NotFound, fault.Exists, fault.Conflict}

// certainRefusal tries the command as if the asker had every permission on the paths that the asker may View. It
// returns the refusal only if the refusal is lasting, reveals nothing that the asker may not Read, and would also
// be given to an operator. Otherwise it returns nil.
func certainRefusal(tx *command.Tx, d *command.Definition, req proto.Message) error {
	// usedUnreadable is set if the dry run assumed a permission that could expose data which the asker may not
	// Read.
	usedUnreadable := false
	asker := tx.Caller
	asker.Supposing = func(p path.Path, readable bool) {
		switch {
		case p == asker.Principal:
		case p.Depth() <= 1, tree.IsResource(p), tree.Roles.Covers(p):
			// A permission on these can open other people's records, such as the jobs on a resource.
			usedUnreadable = usedUnreadable || !changesOnlyWhatItNames(d.Name)
		case ledger.Accounts.Covers(p) && !strings.HasPrefix(d.Name, "ledger."): // the account only pays, or is paid
		case !readable:
			usedUnreadable = true
		}
	}
	refusal := refusalFor(tx, asker, d, req)
	switch {
	case refusal == nil || !slices.Contains(lasting, refusal.Kind):
		return nil
	case usedUnreadable && refusal.Kind != fault.Invalid && !isAboutMissingNode(tx, refusal, req):
		return nil
	}
	if other := refusalFor(tx, anyOperator, d, req); other == nil || other.Kind != refusal.Kind {
		return nil
	}
	return refusal
}

// changesOnlyWhatItNames reports whether the refusals of a command are about the nodes in its request.
// Change the list only with a new format.
func changesOnlyWhatItNames(name string) bool {
	prefixes := []string{"acl.", "permission.", "allocation.", "project.", "claim.set_limit", "claim.put_resource", "usage.put_plan", "ledger.open_account"}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// refusalFor runs a command as a caller, undoes it, and returns its refusal or nil.
func refusalFor(tx *command.Tx, caller command.Caller, d *command.Definition, req proto.Message) (refusal *fault.Fault) {
	asker, entry := tx.Caller, *tx.Entry
	tx.Caller = caller
	dryRun(tx, func() {
		answer, err := acl.Perform(tx, d, req)
		if err == nil {
			err = partialFailure(tx, answer)
		}
		refusal, _ = errors.AsType[*fault.Fault](err)
	})
	tx.Caller, *tx.Entry = asker, entry
	return refusal
}

// isAboutMissingNode reports whether a refusal only says that the tree lacks a path of the command.
func isAboutMissingNode(tx *command.Tx, refusal *fault.Fault, req proto.Message) bool {
	p := path.Path(refusal.Details["path"])
	isFile := tree.Drives.Covers(p)
	return refusal.Kind == fault.NotFound && !isFile && slices.Contains(namedPaths(tx, req), p) && tree.Find(tx, p) == nil
}
