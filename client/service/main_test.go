package service_test

import (
	"context"
	"io"
	"log"
	"os"
	"slices"
	"testing"

	"acquired/client/service"
	"acquired/server/servertest"
)

// The examples share a centre.
var (
	llm           *service.Service
	authorization string
)

func TestMain(m *testing.M) {
	t := new(exampleT)
	defer t.cleanUp()
	centre := servertest.StartCentre(t)
	llm = centre.Service("/resource/llm", "tokens", "0.01 USD")
	authorization = centre.Member("bo", "lab", "100.00 USD")
	m.Run()
}

// exampleT has the methods that a centre calls, because examples get no testing.T.
type exampleT struct {
	testing.TB
	cleanups []func()
}

func (*exampleT) Helper()                           {}
func (*exampleT) Context() context.Context          { return context.Background() }
func (*exampleT) Output() io.Writer                 { return os.Stderr }
func (*exampleT) Fatal(args ...any)                 { log.Panic(args...) }
func (*exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }
func (*exampleT) Errorf(format string, args ...any) { log.Panicf(format, args...) }
func (t *exampleT) Cleanup(f func())                { t.cleanups = append(t.cleanups, f) }

func (t *exampleT) TempDir() string {
	dir, err := os.MkdirTemp("", "acquired-example-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (t *exampleT) cleanUp() {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
}
