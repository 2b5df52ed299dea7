package call

import (
	"context"
	"log/slog"
	"sync"
)

// Lifetime is the lifecycle state that all parts of a node share.
type Lifetime struct {
	Log *slog.Logger
	// Serving is cancelled when the node begins to stop. Life is cancelled once the node has stopped serving calls.
	Serving, Life context.Context
	// Running has the goroutines that exit when Life ends. Stop waits for them.
	Running *sync.WaitGroup
}
