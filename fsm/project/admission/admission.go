// Package admission names the reasons for which a payment in advance is refused. The check itself is
// Admission in fsm/billing/internal/funds. Jobs, claims and drives check membership and security levels
// even when they cost nothing, so they use these reasons too.
package admission

import (
	"errors"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/proto/fault"
)

// Format is the first storage format in which all payments in advance pass the same check.
const Format = 5

// Reason is the value of a refusal's detail "reason".
type Reason string

// The reasons, in the order in which they are checked.
const (
	Membership Reason = "membership"
	Archived   Reason = "archived"
	Levels     Reason = "levels"
	Cap        Reason = "cap"
	Frozen     Reason = "frozen"
	Budget     Reason = "budget"
	Funds      Reason = "funds"
)

// Applies reports whether the cluster has reached Format. The read is not charged to the command's work budget, so
// that commands of earlier formats cost the same when they are replayed.
func Applies(r kv.Reader) (applies bool) {
	kv.MeterOf(r).Uncounted(func() { applies = system.CurrentFormat(r) >= Format })
	return applies
}

// Refuse adds the reason and the project that the caller named to the details of a fault. Before Format, it returns
// err unchanged.
func (reason Reason) Refuse(r kv.Reader, project path.Path, err error) error {
	refusal, isFault := errors.AsType[*fault.Fault](err)
	if !isFault || !Applies(r) {
		return err
	}
	return refusal.With("reason", string(reason)).With("project", string(project))
}
