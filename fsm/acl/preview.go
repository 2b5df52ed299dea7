package acl

import (
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Preview shows the effects of a change without applying it. Where Simulate lists every difference, Preview
// returns one summary for each principal that gains or loses access, and lists the change's side effects.
//
// It reveals more than Simulate. If the caller administers a path, every affected principal that the caller
// may View is counted. Principals are named by the same rules as in Holders.
var Preview = command.DefineQuery(&Commands, "permission.preview", mayPreview, answerPreview)

// maxConsequences limits the side effects that a preview lists. If there are more, a final line says so.
const maxConsequences = 100

func mayPreview(r kv.Reader, req *pb.PreviewPermissionsRequest) ([]command.Need, error) {
	switch {
	case req.GetChange() != nil:
		return mayChange(r, req.GetChange())
	case req.GetProject() != nil:
		return command.Public(r, req) // tryProjectChange authorizes the change when it runs it
	}
	return nil, fault.Invalid.New("there is no change to preview")
}

// quickPreviewWork limits the metered work of a request that sets Quick.
const quickPreviewWork = 2 * worklimit.Command

func answerPreview(v *command.ReadView, req *pb.PreviewPermissionsRequest) (res *pb.PreviewPermissionsResponse, err error) {
	if !req.Quick {
		return preview(v, req)
	}
	if !kv.MeterOf(v).Within(quickPreviewWork, func() { res, err = preview(v, req) }) {
		return nil, fault.Exhausted.New("the change affects too many principals and paths for a quick preview")
	}
	return res, err
}

// preview applies the change in a trial transaction, which is never committed, and compares access before and
// after it.
func preview(v *command.ReadView, req *pb.PreviewPermissionsRequest) (*pb.PreviewPermissionsResponse, error) {
	limit, err := pageLimit(req.Limit)
	if err != nil {
		return nil, err
	}
	res := &pb.PreviewPermissionsResponse{}
	tx := v.Trial(system.CurrentFormat(v))
	var scope changeScope
	if req.GetChange() != nil {
		scope, err = tryChange(v, tx, req.GetChange(), res)
	} else {
		scope, err = tryProjectChange(tx, req.GetProject(), res)
	}
	if err != nil {
		return nil, err
	}
	// An empty request selects all principals, paths and operations.
	unfiltered, _ := parsePage(&pb.SimulateRequest{})
	c, err := newComparison(v, tx, scope, unfiltered)
	if err != nil {
		return nil, err
	}
	if req.Quick {
		c.meter = kv.MeterOf(v)
	}
	for _, principal := range c.principals {
		c.summarize(principal, limit, res)
	}
	res.Consequences = append(res.Consequences, c.consequences(v)...)
	return res, nil
}

// tryChange applies changes in the trial transaction, and adds their warnings to the response. It returns
// their scope: the principals and paths whose access they might affect.
func tryChange(v *command.ReadView, tx *command.Tx, req *pb.ChangeRequest, res *pb.PreviewPermissionsResponse) (scope changeScope, err error) {
	if _, res.Warnings, err = changeWithWarnings(tx, req); err != nil {
		return scope, err
	}
	for _, change := range req.Changes {
		res.Blocked = res.Blocked || isBlockedGrant(v, tx, change.GetGrant())
	}
	if len(req.Changes) == 1 && req.Changes[0].GetMove() != nil {
		switch move := req.Changes[0].GetMove(); {
		case tree.Data.Covers(mustParsePath(move.Path)):
			return scopeOfMove(move), nil
		case !req.Force: // a rename does not change access, unless it is forced on a role in use
			return changeScope{}, nil
		}
	}
	return scopeOfChanges(v, tx, req.Changes), nil
}

// isBlockedGrant reports whether a subject of a grant, which tx has applied, fails a clause that is not a default.
// It reveals no more than the grant's warnings. The grant may be nil.
func isBlockedGrant(v *command.ReadView, tx *command.Tx, grant *pb.GrantPermissionRequest) bool {
	if grant == nil {
		return false
	}
	at := mustParsePath(grant.Path)
	operations, _ := parseOperations(grant.Operations) // applying the grant has validated them
	caller, c := callerOf(v), &changer{tx: tx}
	for _, name := range grant.To {
		to, err := caller.findSubject(name)
		if err != nil || to != grants.Everyone && tree.Find(tx, to.Path) == nil { // another change creates or removes it
			continue
		}
		who := c.subjectFor(to)
		for _, o := range append(operations, command.View) {
			if !who.withImpliedRoles().meetsStrictClauses(o, at) {
				return true
			}
		}
	}
	return false
}

// tryProjectChange is like tryChange, for a change to a project. It adds the side effects to the response.
func tryProjectChange(tx *command.Tx, req *pb.ChangeProjectRequest, res *pb.PreviewPermissionsResponse) (changeScope, error) {
	answer, err := Perform(tx, tx.Commands["project.change"], req)
	if err != nil {
		return changeScope{}, err
	}
	res.Consequences = describeEffects(answer.(*pb.ChangeProjectResponse).Effects)
	return scopeOfWrites(tx), nil
}

// describeEffects describes the side effects of replacing a project's manager.
func describeEffects(effects *pb.MembershipEffects) (sentences []string) {
	add := func(format string, names []string) {
		if len(names) > 0 {
			sentences = append(sentences, fmt.Sprintf(format, strings.Join(names, ", ")))
		}
	}
	add("the former manager leaves %s", effects.GetLeftSubprojects())
	add("a manager above takes over %s", effects.GetHandedOver())
	add("these requests of the former manager are revoked: %s", effects.GetRevokedRequests())
	switch {
	case effects.GetMoreJobs():
		sentences = append(sentences, fmt.Sprintf("waiting jobs of the former manager are cancelled: at least %d", effects.GetCancelledJobs()))
	case effects.GetCancelledJobs() > 0:
		sentences = append(sentences, fmt.Sprintf("waiting jobs of the former manager are cancelled: %d", effects.GetCancelledJobs()))
	}
	return sentences
}

// summarize adds a principal's gains and losses to the response. Depending on the caller's permissions, the
// principal is named, only counted, or left out.
func (c *comparison) summarize(principal comparedPath, limit int, res *pb.PreviewPermissionsResponse) {
	differences := c.differences(principal, firstOfEachGroup)
	if len(differences) == 0 {
		return
	}
	mayAsk := c.mayAsk(principal)
	if !mayAsk && !c.authorizingSide(principal).may(command.View, principal.path) {
		return
	}
	var gained, lost operationSet
	var firstPath path.Path
	isNamed := mayAsk
	for _, d := range differences {
		// A caller that may not ask about the principal only learns of differences on the paths that it
		// administers.
		if !mayAsk && !d.part.administered {
			continue
		}
		gained, lost = gained|d.gained, lost|d.lost
		if firstPath == "" || d.part.paths[0] < firstPath {
			firstPath = d.part.paths[0]
		}
		isNamed = isNamed || d.isOwn
	}
	if firstPath == "" {
		return
	}
	if gained != 0 {
		res.Gaining++
	}
	if lost != 0 {
		res.Losing++
	}
	// The principal is named if the caller may ask about it, if a grant or denial there names it, or if it belongs to a
	// project that the caller may Read. Otherwise, or once the list has reached its limit, it is only counted.
	isNamed = isNamed || c.before.caller.seesAsMember(principal.path) || c.after.caller.seesAsMember(principal.path)
	if !isNamed || len(res.Effects) == limit {
		res.Others++
		return
	}
	res.Effects = append(res.Effects, &pb.AccessEffect{Principal: string(principal.path), Gained: gained.names(), Lost: lost.names(), Path: string(firstPath)})
}

// consequences collects the side effects that other domains report for the paths on which access is lost.
func (c *comparison) consequences(v *command.ReadView) (sentences []string) {
	var paths []path.Path
	for _, g := range c.groups {
		for _, part := range g.parts {
			if part.before.rights != nil && (g.hasLoss || part.hasLoss) {
				paths = append(paths, part.paths...)
			}
		}
	}
	slices.Sort(paths)
	for _, p := range paths {
		for i := range v.Hooks {
			if describe := v.Hooks[i].AfterAccessLoss; describe != nil {
				sentences = append(sentences, describe(v, c.after.r, c.scope.formerPath(p))...)
			}
		}
		if len(sentences) > maxConsequences {
			return append(sentences[:maxConsequences], "further consequences are left out")
		}
	}
	return sentences
}
