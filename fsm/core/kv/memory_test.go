package kv_test

import (
	"testing"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/kv/kvtest"
)

func TestMemory(t *testing.T) {
	t.Parallel()
	kvtest.TestEngine(t, func(*testing.T) kv.Engine { return kv.NewMemory() })
}
