package clustertest

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"acquired/server"
)

// loggedCall is the debug line of a call.
type loggedCall struct {
	Self, Method, Command, Kind, Caller, Node, Error string
	RequestID                                        string `json:"request_id"`
	TraceID                                          string `json:"trace_id"`
}

// callLog keeps the debug log of all nodes.
type callLog struct {
	mu    sync.Mutex
	lines bytes.Buffer
}

func (l *callLog) configure(c *server.Config) {
	withHTTP(c)
	c.Log = slog.New(slog.NewJSONHandler(&lockedWriter{&l.mu, &l.lines}, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// take returns the API calls that were logged since its last use.
func (l *callLog) take(t *testing.T) (calls []loggedCall) {
	t.Helper()
	synctest.Wait() // a node logs a call after it has sent the response
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range bytes.Lines(l.lines.Bytes()) {
		if !bytes.Contains(line, []byte(`"msg":"call"`)) {
			continue
		}
		var c loggedCall
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(c.Method, "/acquired.v1.") {
			calls = append(calls, c)
		}
	}
	l.lines.Reset()
	slices.SortStableFunc(calls, func(a, b loggedCall) int { return strings.Compare(a.Node, b.Node) })
	return calls
}
