package centre

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
)

// log applies commands at a virtual time. After the first error, it applies nothing more.
type log struct {
	machine *fsm.Machine
	now     time.Time
	err     error
}

// apply runs a command in the name of a principal. The response is nil after an error.
func apply[Req, Res proto.Message](l *log, principal string, c command.Command[Req, Res], req Req) Res {
	var res Res
	if l.err != nil {
		return res
	}
	result := l.appendEntry(principal, c.Name, req)
	l.fail(c.Name, result.Err)
	res, _ = result.Response.(Res)
	return res
}

func (l *log) appendEntry(principal, name string, req proto.Message) fsm.Result {
	body, err := proto.Marshal(req)
	if err != nil {
		return fsm.Result{Err: err}
	}
	caller := &command.Caller{Principal: path.Path(principal), Operator: principal == operator}
	if caller.Principal != command.System {
		caller.Method = command.ByCertificate
		caller.Issued = l.now.UnixNano()
	}
	entry, err := fsm.EncodeEntry(&statev1.Entry{
		UnixNanos: l.now.UnixNano(),
		Commands:  []*statev1.Command{{Name: name, Caller: fsm.EncodeCaller(caller), Body: body}},
	})
	if err != nil {
		return fsm.Result{Err: err}
	}
	return l.machine.Apply(l.machine.Index()+1, 1, entry)[0]
}

// advanceTo moves the time on, and does what a leader would have done by then, such as closing a month.
func (l *log) advanceTo(now time.Time) {
	l.now = now
	for l.err == nil && l.isTickDue() {
		apply(l, string(command.System), system.Tick, &statev1.TickRequest{})
	}
}

func (l *log) isTickDue() bool {
	view := l.machine.View(command.Caller{})
	defer view.Close()
	due, ok := fsm.Due(view)
	return ok && due <= l.now.UnixNano()
}

// fail keeps the first error that is not nil.
func (l *log) fail(what string, err error) {
	if l.err == nil && err != nil {
		l.err = fmt.Errorf("%s on %s: %w", what, l.now.Format(time.DateOnly), err)
	}
}
