package call

import (
	"time"

	"acquired/proto/api"
)

// Limits that are part of the API.
const (
	// MaxMessage is the largest gRPC message, in bytes.
	MaxMessage = api.MaxMessage
	// MaxElements limits the messages and list elements in a request, and in each call of a batch,
	// because they use far more memory decoded than encoded. The largest valid requests are 8190
	// transfers with 16 fallback accounts each (about 150,000), 1000 invoices of 256 lines
	// (258,000), and 50,000 tree changes with up to 10 each, such as a clause with three sets of
	// one role.
	MaxElements = 1 << 19
	// MaxRequestID is in bytes.
	MaxRequestID = 64
	// MaxBatchCalls is the most calls in a batch.
	MaxBatchCalls = 1024
	// Anyone can make anonymous calls, so few may be in progress.
	MaxAnonymousCalls          = 1024
	MaxAnonymousCallsPerSource = 256
	// A gRPC client may keep a health watch open on each of its connections, so these limits match the connection
	// limits.
	MaxHealthWatches          = 6144
	MaxHealthWatchesPerSource = 2048
	// MaxTimeout is the longest a call may take; a call without a deadline gets
	// DefaultTimeout.
	MaxTimeout     = 5 * time.Minute
	DefaultTimeout = 30 * time.Second
)

// Window is the gRPC flow control window: how many bytes may be in flight on a connection. It is fixed because gRPC
// otherwise estimates it, and sends a ping after nearly every message to do so.
const Window = 1 << 20
