package identity

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Disable makes the cluster refuse every credential of a principal until the principal is enabled again. It can
// also schedule that for a future date.
var Disable = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "identity.disable", mayDisable, disable)), noteDisable))

// Enable undoes Disable, and lifts a lockout that failed logins have caused.
var Enable = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "identity.enable", mayEnable, enable)), noteEnable))

// maxReason is the maximum length of the reason for disabling a principal, in bytes.
const maxReason = 256

// disabledPrincipal is a principal that is, once was, or will be disabled.
type disabledPrincipal struct {
	path path.Path
	// at is the log time at which it was last disabled.
	at      int64
	enabled bool
	// end is the log time at which it will be disabled, or 0.
	end int64
	// idle is set while it is disabled only for lack of logins.
	idle bool
}

func (d *disabledPrincipal) fields(f kv.Fields) kv.Fields {
	f = f.Path(&d.path).Int(&d.at).Bool(&d.enabled)
	if f.End(d.end == 0 && !d.idle) {
		return f
	}
	f = f.Int(&d.end)
	if f.End(!d.idle) {
		return f
	}
	return f.Bool(&d.idle)
}

var disabled = kv.NewHashed(&Schema, "identity/disabled", (*disabledPrincipal).fields,
	func(d disabledPrincipal) path.Path { return d.path }, 0)

// Disabled reports whether the principal is disabled.
func Disabled(r kv.Reader, p path.Path) bool {
	d := disabled.Ref(r, p)
	return d != nil && !d.enabled
}

// DisabledAt returns the log time at which the principal was last disabled, even if it was enabled
// since; 0 is never.
func DisabledAt(r kv.Reader, p path.Path) int64 {
	d, _ := disabled.Get(r, p)
	return d.at
}

func mayDisable(_ kv.Reader, req *pb.DisableRequest) ([]command.Need, error) {
	if len(req.Reason) > maxReason {
		return nil, fault.Invalid.New("the reason has %d bytes, over the limit of %d", len(req.Reason), maxReason)
	}
	return adminOf(req.Principal)
}

func mayEnable(_ kv.Reader, req *pb.EnableRequest) ([]command.Need, error) {
	return adminOf(req.Principal)
}

func adminOf(name string) ([]command.Need, error) {
	p, err := ParsePrincipal(name)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func findPrincipal(r kv.Reader, name string) (path.Path, error) {
	p, err := ParsePrincipal(name)
	if err != nil {
		return "", err
	}
	switch n := tree.Find(r, p); {
	case n == nil:
		return "", command.NotFound(p)
	case !IsPrincipal(n):
		return "", fault.Conflict.New("%s is a directory, not a principal", p).With("path", string(p))
	}
	return p, nil
}

func disable(tx *command.Tx, req *pb.DisableRequest) (*pb.DisableResponse, error) {
	p, err := findPrincipal(tx, req.Principal)
	if err != nil {
		return nil, err
	}
	if req.EndUnixNanos != nil {
		if err := setEnd(tx, p, *req.EndUnixNanos); err != nil {
			return nil, err
		}
		return &pb.DisableResponse{Index: tx.Index}, nil
	}
	// Callers cannot disable themselves, so at least one admin remains who can enable the principal again.
	if isCaller(&tx.Caller, p) {
		return nil, fault.Conflict.New("you cannot disable yourself: ask another admin").With("path", string(p))
	}
	disableNow(tx, p)
	ExplainDisabling(tx, p, tx.Caller.Principal, "", req.Reason)
	return &pb.DisableResponse{Index: tx.Index}, nil
}

func disableNow(tx *command.Tx, p path.Path) {
	// Disabling a principal again sets a new time. A directory sync sees from the changed time that somebody else
	// has disabled the principal, and so does not enable it.
	next := disabledPrincipal{path: p, at: tx.Time}
	if old, ok := disabled.Get(tx, p); ok {
		next.at = max(next.at, old.at+1) // log time can stand still
		if old.end > tx.Time {
			next.end = old.end
		}
	}
	disabled.Put(tx.Tx, next)
}

func enable(tx *command.Tx, req *pb.EnableRequest) (*pb.EnableResponse, error) {
	p, err := findPrincipal(tx, req.Principal)
	if err != nil {
		return nil, err
	}
	d, ok := disabled.Get(tx, p)
	if !ok || d.enabled {
		describeAs(tx, req, unlockWords)
	}
	if ok {
		d.enabled, d.idle = true, false
		disabled.Put(tx.Tx, d)
	}
	forgetDisabling(tx, p)
	moveFailures(tx, p, "")
	return &pb.EnableResponse{Index: tx.Index}, nil
}

func noteDisable(req *pb.DisableRequest) *command.Note {
	note := command.NoteOn("disable", req.Principal)
	if req.EndUnixNanos != nil {
		note = noteEnd(req.Principal, *req.EndUnixNanos)
	}
	note.Details = req.Reason
	return note
}

func noteEnable(req *pb.EnableRequest) *command.Note { return command.NoteOn("enable", req.Principal) }

// moveDisabled moves a renamed principal's record to its new path, or deletes the record if to is empty.
func moveDisabled(tx *command.Tx, from, to path.Path) {
	d, ok := disabled.Get(tx, from)
	if !ok {
		return
	}
	disabled.Delete(tx.Tx, from)
	if to != "" {
		d.path = to
		disabled.Put(tx.Tx, d)
	}
}

// inheritDisabled keeps a restore from enabling the principals that were disabled since the backup.
func inheritDisabled(tx *command.Tx, cluster kv.Reader) {
	for d := range disabled.All(cluster) {
		if IsPrincipal(tree.Find(tx, d.path)) {
			disabled.Put(tx.Tx, d)
		}
	}
}
