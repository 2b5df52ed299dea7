package main

import (
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// connections is how many each side gets.
const connections = 3

// pool hands out plain gRPC connections in turn.
type pool struct {
	conns []*grpc.ClientConn
	calls atomic.Uint64
}

func (p *pool) dial(addresses []string, transport credentials.TransportCredentials) error {
	for i := range connections {
		conn, err := grpc.NewClient("passthrough:///"+addresses[i%len(addresses)], grpc.WithTransportCredentials(transport))
		if err != nil {
			return err
		}
		p.conns = append(p.conns, conn)
	}
	return nil
}

func (p *pool) next() *grpc.ClientConn { return p.conns[p.calls.Add(1)%connections] }

func (p *pool) close() {
	for _, conn := range p.conns {
		_ = conn.Close() // it only fails if it is already closed
	}
}
