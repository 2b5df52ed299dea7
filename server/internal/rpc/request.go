package rpc

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/authn"
	"acquired/server/internal/call"
)

// Do answers a call that is the command or the query d and no more, for the caller of
// ctx. Its error is a fault: a refusal, or an unavailable one that says whether the
// outcome is definite.
func (s *Server) Do(ctx context.Context, d *command.Definition, req proto.Message) (proto.Message, error) {
	if d.Ask != nil {
		if err := s.WaitFresh(ctx); err != nil {
			return nil, err
		}
		req, err := s.translateRequest(req)
		if err != nil {
			return nil, err
		}
		res, index, err := s.QueryLocal(ctx, d, req)
		call.SetIndex(ctx, index)
		if err != nil {
			return nil, err
		}
		return s.translateResponse(ctx, req, res)
	}
	result, err := s.Submit(ctx, d, req)
	if err != nil {
		return nil, err
	}
	return responseOf(ctx, d, result)
}

// responseOf returns the answer to a command that was applied.
func responseOf(ctx context.Context, d *command.Definition, result fsm.Result) (proto.Message, error) {
	call.SetIndex(ctx, result.Index)
	if result.Err != nil || result.Response != nil {
		return result.Response, result.Err
	}
	return d.DecodeAnswer(result.Body) // it was answered before
}

// Submit makes the cluster apply a command, and gives what became of it.
func (s *Server) Submit(ctx context.Context, d *command.Definition, req proto.Message) (fsm.Result, error) {
	defer call.TracePart(ctx, "commit")()
	c, err := s.encodeCommand(ctx, d, req)
	if err != nil {
		return fsm.Result{}, err
	}
	result := s.store.SubmitAll(ctx, []*statev1.Command{c})[0]
	if result.Index == 0 {
		return fsm.Result{}, result.Err
	}
	return result, nil
}

// encodeCommand is prepareCommand for a request that is not encoded yet.
func (s *Server) encodeCommand(ctx context.Context, d *command.Definition, req proto.Message) (*statev1.Command, error) {
	req, err := s.translateRequest(req)
	if err != nil {
		return nil, err
	}
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		return nil, fault.Invalid.New("%s: %v", d.Name, err)
	}
	if req, err = decode(d, body); err != nil { // as every node will
		return nil, err
	}
	return s.prepareCommand(ctx, d, call.Of(ctx).RequestID, req, body)
}

// prepareCommand returns the command for the log. It refuses a request that is newer than the format
// of the cluster, or that its rule refuses in any state.
func (s *Server) prepareCommand(ctx context.Context, d *command.Definition, requestID string, req proto.Message, body []byte) (*statev1.Command, error) {
	c := &statev1.Command{Name: d.Name, Caller: fsm.EncodeCaller(&call.Of(ctx).Caller), RequestId: requestID, Body: body}
	view := s.View(command.Caller{})
	defer view.Close()
	if fingerprint := call.Of(ctx).Fingerprint; fingerprint != "" && system.CurrentFormat(view) >= 4 {
		var err error
		if c.Fingerprint, err = retryFingerprint(fingerprint, req); err != nil {
			return nil, err
		}
	}
	// The store checks the format too, but there a refusal would fail every command of the entry.
	if err := s.store.CheckCommandFormat(view, c, req); err != nil {
		return nil, err
	}
	if _, err := d.Needs(view, req); errors.Is(err, fault.Invalid) {
		return nil, err
	}
	if err := s.guard(ctx, d, req); err != nil {
		return nil, err
	}
	return c, nil
}

// CheckFormat refuses a command that is newer than the format of the cluster. Call it before work that
// cannot be undone.
func (s *Server) CheckFormat(v *command.Reading, d *command.Definition, req proto.Message) error {
	return s.store.CheckCommandFormat(v, &statev1.Command{Name: d.Name}, req)
}

// decode gives the request of a command or a query, unless it makes too much.
func decode(d *command.Definition, body []byte) (proto.Message, error) {
	empty, err := d.Decode(nil)
	if err != nil {
		return nil, err
	}
	if err := checkElements(d.Name, empty.ProtoReflect().Descriptor(), body); err != nil {
		return nil, err
	}
	req, err := d.Decode(body)
	if err != nil {
		return nil, fault.Invalid.New("%s: the request is malformed: %v", d.Name, err)
	}
	return req, nil
}

// QueryLocal answers a query from the newest state that this node has, or, for a caller
// whom that state does not know, from the newest state of the cluster. The index is that
// of the state.
func (s *Server) QueryLocal(ctx context.Context, d *command.Definition, req proto.Message) (res proto.Message, index uint64, err error) {
	if err := s.guard(ctx, d, req); err != nil {
		return nil, 0, err
	}
	err = s.authn.CheckWithRetry(ctx, func(v *command.Reading) (newer bool, err error) {
		v.Caller, index = call.Of(ctx).Caller, v.Index
		v.Cancelled = func() bool { return isAbandoned(ctx) }
		res, err = askView(v, d, req)
		return fault.KindOf(err) == fault.Unauthenticated && authn.NamesNewer(v, &v.Caller), err
	})
	return res, index, err
}

// isAbandoned reports whether nobody waits for a query any more. The node's own timeout is no reason to
// stop one, because a large verification could then never finish.
func isAbandoned(ctx context.Context) bool {
	if ctx.Err() == nil {
		return false
	}
	isWaiting := call.Of(ctx).IsWaiting
	return isWaiting == nil || !isWaiting()
}

// askView is fsm.Ask, for which what panics is internal: nothing was changed, and a caller
// who finds a record that cannot be read must not end node after node. It is the scrub
// that looks for damage.
func askView(v *command.Reading, d *command.Definition, req proto.Message) (res proto.Message, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("answer %s at index %d: %v\n%s", d.Name, v.Index, reason, debug.Stack())
		}
	}()
	return fsm.Ask(v, command.Query[proto.Message, proto.Message]{Definition: d}, req)
}

// Propose and read are do for the methods of services, with types.
func Propose[Req, Res proto.Message](ctx context.Context, s *Server, c command.Command[Req, Res], req Req) (Res, error) {
	return typed[Res](s.Do(ctx, c.Definition, req))
}

func Read[Req, Res proto.Message](ctx context.Context, s *Server, q command.Query[Req, Res], req Req) (Res, error) {
	return typed[Res](s.Do(ctx, q.Definition, req))
}

// ReadLocal is read from the state that the node has, however old.
func ReadLocal[Req, Res proto.Message](ctx context.Context, s *Server, q command.Query[Req, Res], req Req) (Res, error) {
	res, index, err := s.QueryLocal(ctx, q.Definition, req)
	call.SetIndex(ctx, index)
	return typed[Res](res, err)
}

func typed[Res proto.Message](answer proto.Message, err error) (Res, error) {
	res, _ := answer.(Res)
	return res, err
}

// guard runs the guard that a service has for the command or query, if there is one.
func (s *Server) guard(ctx context.Context, d *command.Definition, req proto.Message) error {
	if guard := s.guards[d.Name]; guard != nil {
		return guard(ctx, req)
	}
	return nil
}
