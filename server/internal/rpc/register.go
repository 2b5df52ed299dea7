package rpc

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/command"
	"acquired/proto/api"
)

// registrar registers services whose calls are let in, or refused, before their
// message is received. gRPC receives and decodes the message of a call with one
// request and one answer before it asks anybody; that of a stream it does not. On
// the wire the two are the same.
type registrar struct {
	*grpc.Server
	server *Server
	// definitions are all commands and queries, by name.
	definitions map[string]*command.Definition
}

func (s *Server) newRegistrar() registrar {
	r := registrar{s.grpc, s, make(map[string]*command.Definition)}
	for _, domain := range fsm.Domains {
		for _, d := range slices.Concat(domain.Commands.Commands, domain.Commands.Queries) {
			r.definitions[d.Name] = d
		}
	}
	return r
}

// registerRemaining registers the services of the API that have no line in Node.register: all
// their calls are commands and queries.
func (r registrar) registerRemaining() {
	registered := r.GetServiceInfo()
	for _, s := range api.Services() {
		service := &grpc.ServiceDesc{ServiceName: string(s.FullName()), Metadata: s.ParentFile().Path()}
		if _, ok := registered[service.ServiceName]; ok {
			continue
		}
		for i := range s.Methods().Len() {
			service.Methods = append(service.Methods, grpc.MethodDesc{MethodName: string(s.Methods().Get(i).Name())})
		}
		r.RegisterService(service, nil)
	}
}

func (r registrar) RegisterService(service *grpc.ServiceDesc, implementation any) {
	streams := slices.Clone(service.Streams)
	for _, m := range service.Methods {
		streams = append(streams, r.server.unaryAsStream(r.genericHandler(service.ServiceName, m)))
	}
	for i := range streams {
		s := &streams[i]
		info := &grpc.StreamServerInfo{
			FullMethod: "/" + service.ServiceName + "/" + s.StreamName, IsClientStream: s.ClientStreams, IsServerStream: s.ServerStreams,
		}
		handle := s.Handler
		s.Handler = func(implementation any, stream grpc.ServerStream) error {
			return r.server.intercept(implementation, stream, info, handle)
		}
		r.server.rest.Add(info.FullMethod, func(stream grpc.ServerStream) error { return s.Handler(implementation, stream) })
	}
	asStreams := *service
	asStreams.Methods, asStreams.Streams = nil, streams
	r.Server.RegisterService(&asStreams, implementation)
}

// genericHandler returns the method as one that the command or the query of its name answers. A
// call that goes alone, or is not of the API, is left to the Go method of the service.
func (r registrar) genericHandler(service string, m grpc.MethodDesc) grpc.MethodDesc {
	info := &grpc.UnaryServerInfo{FullMethod: "/" + service + "/" + m.MethodName}
	c, ours := api.Find(info.FullMethod)
	d := r.definitions[c.Command]
	switch {
	case !ours:
		return m
	case c.Alone && m.Handler != nil:
		r.server.alone[c.Command] = true
		return m
	case c.Alone || d == nil:
		panic(fmt.Sprintf("nothing answers %s: define %s, or mark the call in the .proto as one that goes alone and write its method", c.Name, c.Command))
	}
	if d.Ask == nil {
		r.server.commands[info.FullMethod] = d
	}
	if c.Brief {
		r.server.brief[c.Command] = briefQuery{d, accessReads[c.Name]}
	}
	empty, err := d.Decode(nil)
	if err != nil {
		panic(err)
	}
	request := empty.ProtoReflect().Type()
	do := func(ctx context.Context, req any) (any, error) { return r.server.Do(ctx, d, req.(proto.Message)) }
	m.Handler = func(_ any, ctx context.Context, receive func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		req := request.New().Interface()
		if err := receive(req); err != nil {
			return nil, err
		}
		return intercept(ctx, req, info, do)
	}
	return m
}

// unaryAsStream is the stream of a method with one request and one answer.
func (s *Server) unaryAsStream(m grpc.MethodDesc) grpc.StreamDesc {
	return grpc.StreamDesc{StreamName: m.MethodName, Handler: func(implementation any, stream grpc.ServerStream) error {
		res, err := m.Handler(implementation, stream.Context(), stream.RecvMsg, s.serveUnary)
		if err != nil {
			return err
		}
		return stream.SendMsg(res)
	}}
}
