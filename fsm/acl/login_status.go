package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// loginStatusOf describes how a principal logs in and, if it is disabled, why. The result must only be shown to the
// principal itself and to its administrators.
func loginStatusOf(v *command.ReadView, n *tree.Node) *pb.LoginStatus {
	policy := command.FindLoginPolicy(v, v.Hooks, n.Path)
	status := &pb.LoginStatus{
		Sources: policy.Sources, Directory: policy.SyncedBy, LastLoginUnixNanos: identity.LastLogin(v, n.NodeID),
		ResetRevokesLogins: true,
	}
	if identity.Disabled(v, n.Path) {
		status.Disabling = describeDisabling(v, n.Path, policy)
	}
	return status
}

func describeDisabling(v *command.ReadView, p path.Path, policy command.LoginPolicy) *pb.Disabling {
	names, stored := NamesFor(v, &v.Caller, v.Time), identity.DisablingOf(v, p)
	by := stored.By.Current(v)
	shown := &pb.Disabling{UnixNanos: identity.DisabledAt(v, p), By: names.Of(by), Source: stored.Source, Reason: names.In(stored.Reason)}
	shown.Idle = identity.DisabledAsIdle(v, p)
	// If the admin who disabled the principal has been removed since, say so, unless the admin's name is hidden.
	if stored.By.NodeID != 0 && stored.By.Find(v) == nil && names.Known(by) {
		shown.By += " (removed)"
	}
	// If the times match, a directory sync disabled the principal. This also works for earlier formats, which did
	// not store the source.
	if policy.DisabledBySyncAt == shown.UnixNanos {
		shown.Source = policy.SyncedBy
	}
	return shown
}
