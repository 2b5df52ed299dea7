package fsm

import (
	"fmt"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/command"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// stepCalls maps request types to the API calls that can appear as steps of a transaction. If a write and a read,
// such as its preview, have the same request type, the write is chosen. The cluster's own commands have no API
// call, and so cannot be steps.
var stepCalls = sync.OnceValue(func() map[protoreflect.FullName]api.Call {
	calls := make(map[protoreflect.FullName]api.Call)
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			method := service.Methods().Get(i)
			call, _ := api.Find(fmt.Sprintf("/%s/%s", service.FullName(), method.Name()))
			request := method.Input().FullName()
			if _, taken := calls[request]; !taken || !call.Read {
				calls[request] = call
			}
		}
	}
	return calls
})

// CommandOfStep returns the command that a step of Transact runs. A call can be a step only if it does nothing
// besides running its command. Any other call gets an Invalid fault.
func CommandOfStep(step *anypb.Any) (*command.Definition, error) {
	call, ok := stepCalls()[step.MessageName()]
	if !ok {
		return nil, fault.Invalid.New("unknown step type %s: it must be the request message of an API call", fault.Quote(step.GetTypeUrl()))
	}
	d := findCommand(call.Command)
	switch {
	case call.Read, d != nil && d.AuditedRead:
		return nil, fault.Invalid.New("%s cannot be in a transaction: it is a read-only query", call.Command)
	case call.Unbatched, d == nil:
		return nil, fault.Invalid.New("%s cannot be in a transaction: it handles a secret or does other work outside the log, so call it separately", call.Command)
	}
	return d, nil
}

func findCommand(name string) *command.Definition {
	for _, domain := range Domains {
		for _, d := range domain.Commands.Commands {
			if d.Name == name {
				return d
			}
		}
	}
	return nil
}

func decodeStep(step *anypb.Any) (*command.Definition, proto.Message, error) {
	d, err := CommandOfStep(step)
	if err != nil {
		return nil, nil, err
	}
	req, err := d.Decode(step.Value)
	if err != nil {
		return nil, nil, fault.Invalid.New("the request is malformed") // the library's wording differs between builds
	}
	return d, req, nil
}
