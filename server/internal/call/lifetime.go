package call

import (
	"context"
	"log/slog"
	"sync"
)

// Lifetime is the lifecycle state that all parts of a node share.
type Lifetime struct {
	Log *slog.Logger
	// Serving ends when the node begins to stop, and Life when it serves nobody any more.
	Serving, Life context.Context
	// Running has the goroutines that exit when Life ends. Stop waits for them.
	Running *sync.WaitGroup
}
