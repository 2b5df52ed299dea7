package acl

import (
	"math"
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/policy"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Watch returns one page of the tree's events: those with a log index after the request's After, up to the
// response's Index. The events of one index are never split between pages. A caller that is up to date gets
// an empty page.
//
// A caller sees an event if it may View the path. That is decided by the clauses and denials at the time of
// the event, and by the caller's current roles, grants and denials.
//
// If the requested events are no longer stored, Watch returns a fault.Conflict, whose detail "after" is the
// lowest index that can be requested. The caller must then read the tree again.
//
// The response's CheckAgain tells the caller that earlier results of Check might be stale. This query only
// sets it for nodes that were created, removed or moved. The server covers other changes with
// command.ReadView.AccessChanged, which is not part of the replicated state.
var Watch = command.DefineQuery(&Commands, "acl.watch", command.Public[*pb.WatchRequest], answerWatch)

// WatchPage is the number of events that Watch examines before it ends the page at the next change of index.
const WatchPage = 1000

func answerWatch(v *command.ReadView, req *pb.WatchRequest) (*pb.WatchResponse, error) {
	under := path.Root
	if req.Under != "" {
		var err error
		if under, err = path.Parse(req.Under); err != nil {
			return nil, err
		}
	}
	if dropped := tree.EventsDropped(v); req.After < dropped {
		return nil, fault.Conflict.New("cannot list the changes after index %d: those up to %d are no longer kept", req.After, dropped).
			With("after", strconv.FormatUint(dropped, 10))
	}
	w := watcher{subject: callerOf(v), hasScopes: len(v.Caller.Scopes) > 0}
	res := &pb.WatchResponse{Index: max(req.After, v.Index)}
	examined, lastIndex := 0, req.After
	checkAgain := false
	for e := range tree.Events(v, command.ID{Index: req.After, Counter: math.MaxUint32}) {
		if examined >= WatchPage && e.ID.Index != lastIndex {
			res.Index = lastIndex
			break
		}
		examined, lastIndex = examined+1, e.ID.Index
		if (under.Covers(e.Path) || under.Covers(e.From)) && w.maySeeEvent(&e) {
			res.Events = append(res.Events, eventToProto(&e))
		}
		checkAgain = checkAgain || w.invalidatesChecks(&e, under)
	}
	res.CheckAgain = &checkAgain
	return res, nil
}

// watcher decides which events the caller of Watch may see.
type watcher struct {
	subject
	// hasScopes is set if the caller's token has scopes. A scope can confer a role as soon as the role is
	// created.
	hasScopes bool
	// lastSets are the role sets of the last event that was checked, and lastPolicy is their compiled form.
	lastSets   [][]path.Path
	lastPolicy *policy.Policy
}

// invalidatesChecks reports whether the event adds or removes a path or a principal that the watcher can ask
// about. Hidden nodes do not count, or a watch on a guessed name would reveal that it exists. The exception
// is a token with scopes, for which every role counts.
func (w *watcher) invalidatesChecks(e *tree.Event, under path.Path) bool {
	if e.What == tree.Annotated || e.What == tree.Unannotated {
		return false
	}
	if w.hasScopes && tree.Roles.Covers(e.Path) {
		return true
	}
	isRelevant := under.Covers(e.Path) || under.Covers(e.From) || canHoldRoles(e.Path)
	// Some callers, such as auditors, may View nodes whose events they do not receive.
	return isRelevant && (w.maySeeEvent(e) || w.mayKnowName(e.Path))
}

// maySeeEvent reports whether the watcher may see an event. The old path of a renamed node needs no check of
// its own, because the same clauses applied to both paths.
func (w *watcher) maySeeEvent(e *tree.Event) bool {
	if w.operator {
		return true
	}
	// A denial of View hides the event, whether the denial applied at the time of the event or applies now.
	if len(e.Denied) > 0 && slices.Contains(e.Denied, w.self().NodeID) || w.deniedOn(e.Path).has(command.View) {
		return false
	}
	if !e.Hidden && w.meetsClausesOf(e) {
		return true
	}
	// A grant of View also reveals the event, if the watcher satisfies the clauses that grants cannot override.
	return e.TakesGrants && w.meetsSets(e.Strict) && w.grantedOn(e.Path).has(command.View)
}

// meetsClausesOf reports whether the watcher satisfies the View clauses that were recorded with the event.
func (w *watcher) meetsClausesOf(e *tree.Event) bool {
	if w.lastPolicy == nil || !slices.EqualFunc(w.lastSets, e.Sets, slices.Equal) {
		w.lastSets, w.lastPolicy = e.Sets, policy.And(nil, namesOf(e.Sets)...)
	}
	return w.closure.Meets(w.lastPolicy)
}

// namesOf converts sets of role paths to the strings that package policy takes.
func namesOf(sets [][]path.Path) [][]string {
	names := make([][]string, len(sets))
	for i, set := range sets {
		for _, role := range set {
			names[i] = append(names[i], string(role))
		}
	}
	return names
}

func eventToProto(e *tree.Event) *pb.Event {
	return &pb.Event{
		Index: e.ID.Index, UnixNanos: e.Nanos, What: e.What.String(), Path: string(e.Path), From: string(e.From),
		Tag: e.Tag, Unique: e.Unique,
	}
}
