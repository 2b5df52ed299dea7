package sample

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server"
)

// operator sets up the access tree.
const operator = "/user/operator"

// log writes commands at a past time. After the first error, it writes nothing more.
type log struct {
	backdate server.Backdate
	at       time.Time
	err      error
}

// do applies the requests as one log entry at the time l.at, with by as the caller, and returns the last response.
// Errors are stored in l.err, and once there is one, do returns nil.
func do[Req, Res proto.Message](l *log, by string, of command.Command[Req, Res], requests ...Req) (last Res) {
	if l.err != nil || len(requests) == 0 {
		return last
	}
	caller := fsm.EncodeCaller(&command.Caller{
		Principal: path.Path(by), Operator: by == operator, Method: command.ByCertificate, Issued: l.at.UnixNano(),
	})
	var commands []*statev1.Command
	for _, req := range requests {
		body, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
		if err != nil {
			l.fail(of.Name, err)
			return last
		}
		commands = append(commands, &statev1.Command{Name: of.Name, Caller: caller, Body: body})
	}
	results, err := l.backdate(l.at, commands...)
	l.fail(of.Name, err)
	for _, result := range results {
		l.fail(of.Name, result.Err)
		last, _ = result.Response.(Res)
	}
	return last
}

// fail keeps an error, unless it is nil or there is an earlier one.
func (l *log) fail(what string, err error) {
	if l.err == nil && err != nil {
		l.err = fmt.Errorf("%s on %s: %w", what, l.at.Format(time.DateOnly), err)
	}
}
