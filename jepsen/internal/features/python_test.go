package features

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
	"acquired/jepsen/programtest"
	"acquired/proto/api"
)

// python has testdata/calls.py make each call with the Python client. Only the time inside that client counts.
type python struct {
	grpc.ClientConnInterface // for streams, which no row uses
	requests                 *json.Encoder
	replies                  *json.Decoder
	used                     time.Duration
}

func connectPython(t *testing.T, s *site, _ client.Config) driver {
	cmd := exec.CommandContext(t.Context(), programtest.Need(t, "python3"), "-B", "testdata/calls.py")
	cmd.Env = append(os.Environ(), "PYTHONPATH=../../../client/python", "ACQUIRED_URL="+s.url, "ACQUIRED_ACCESS_KEY="+s.key)
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	testutil.NoError(t, err)
	output, err := cmd.StdoutPipe()
	testutil.NoError(t, err)
	testutil.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	return &python{requests: json.NewEncoder(input), replies: json.NewDecoder(output)}
}

func (p *python) do(s *site, r *row) (answer, error) { return r.api(&caller{s, p, p}) }

func (p *python) cpuTime() time.Duration { return p.used }

// call runs a method of the Python client, such as "ledger.balance", with keyword arguments. A precondition is a value
// of its header.
func (p *python) call(method string, arguments json.RawMessage, preconditions ...string) (result json.RawMessage, err error) {
	err = p.requests.Encode(map[string]any{"method": method, "arguments": arguments, "preconditions": preconditions})
	if err != nil {
		return nil, err
	}
	var reply struct {
		Result      json.RawMessage
		Fault       string
		Nanoseconds time.Duration
	}
	err = p.replies.Decode(&reply)
	if err != nil {
		return nil, err
	}
	p.used += reply.Nanoseconds
	if reply.Fault != "" {
		return nil, errors.New(reply.Fault)
	}
	return reply.Result, nil
}

// Invoke implements grpc.ClientConnInterface.
func (p *python) Invoke(ctx context.Context, method string, request, response any, _ ...grpc.CallOption) error {
	arguments, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(request.(proto.Message))
	if err != nil {
		return err
	}
	described, _ := api.Find(method)
	headers, _ := metadata.FromOutgoingContext(ctx)
	result, err := p.call(described.Command, arguments, headers.Get(preconditionHeader)...)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(result, response.(proto.Message))
}

func (p *python) upload(local, remote string) error {
	_, err := p.call("upload", testutil.Must(json.Marshal(map[string]string{"source": local, "path": remote})))
	return err
}

func (p *python) download(remote, local string) error {
	_, err := p.call("download", testutil.Must(json.Marshal(map[string]string{"path": remote, "target": local})))
	return err
}
