// Package rpc serves the API over gRPC and REST. It admits, authenticates and decodes each call,
// forwards writes to the leader, and runs the command or query of the same name. It has no
// domain-specific code: a [Service] implements the calls that need more.
//
// To follow a call, read intercept and forwardOrServe in intercept.go, and then [Server.Do].
//
// # Source files
//
//   - Setup: server.go, register.go, methods.go.
//   - Admission and authentication: intercept.go, principal_limiter.go, peer_stream.go.
//   - Reading requests within memory limits: stream.go, grpc_read.go, message.go, wire*.go.
//   - Running commands and queries: request.go, batch.go, transaction.go.
//   - Forwarding, and telling clients about other nodes: forward.go, hand_on.go, members.go.
//   - Recognizing retries: fingerprint.go, derived.go.
//   - Read consistency: own_writes.go, access_reads.go.
//   - Waiting for changes: subscription.go, follow.go, follow_limiter.go.
//   - Restored and rebuilt clusters: restore.go, drill.go, generation.go.
//   - Extension points for domains: service.go, tasks.go.
package rpc
