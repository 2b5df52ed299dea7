package released

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/emptypb"

	"acquired/fsm"
	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// TestNewerRequestsAreRefused sends today's agent what a release does not have, on that release's data before
// `cluster upgrade`. The release must still be able to apply the log.
func TestNewerRequestsAreRefused(t *testing.T) {
	eachRelease(t, func(t *testing.T, release string) {
		released := namesIn(t, sourceOf(t, release))
		newer := newerRequests(t, released)
		if len(newer) == 0 && release != lastRelease(t) {
			t.Fatal("no newer request was found, although later releases have some")
		}
		x := open(t, release)
		sendAll(t, x.cluster, "node1", newer, true, true)
		x.must(t, "acquired cluster snapshot save today.tar") // a newer format records the backup
		x.node().Stop()
		for _, entry := range readLog(t, x.node().DataDir()) {
			decoded, err := fsm.DecodeEntry(entry.Data)
			if err != nil {
				t.Fatalf("log entry %d: %v", entry.Index, err)
			}
			for _, command := range decoded.Commands {
				if !released[command.Name] {
					t.Errorf("log entry %d has %s, which the release does not know", entry.Index, command.Name)
				}
			}
		}
	})
}

// newerRequest is a call that an older release does not know, in whole or in part.
type newerRequest struct {
	// what names the newer command, call or field.
	what    string
	method  string
	message proto.Message
	// logged is set if the leader would put the message into the log as it is.
	logged bool
}

// newerRequests returns a request for each command, call and field of today that is not among the
// released names: as a single call, in a batch, and inside a request for approval.
func newerRequests(t *testing.T, released map[string]bool) (all []newerRequest) {
	t.Helper()
	encode := func(m proto.Message) []byte {
		b, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	alone := make(map[string]bool)
	for _, service := range api.Services() {
		for i := range service.Methods().Len() {
			m := service.Methods().Get(i)
			call, _ := api.Find(fmt.Sprintf("/%s/%s", service.FullName(), m.Name()))
			alone[call.Command] = call.Unbatched
			if call.Read || m.IsStreamingClient() || m.IsStreamingServer() {
				continue
			}
			for _, v := range newerVariants(call.Name, m.Input(), released) {
				all = append(all, newerRequest{v.what, call.Name, v.message, !call.Unbatched})
				packed := &anypb.Any{TypeUrl: "type.googleapis.com/" + string(m.Input().FullName()), Value: encode(v.message)}
				all = append(all, newerRequest{v.what + " for approval", pb.Request_Make_FullMethodName, &pb.MakeRequestRequest{Command: packed}, false})
			}
		}
	}
	for _, domain := range fsm.Domains {
		for _, d := range domain.Commands.Commands {
			empty, err := d.Decode(nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range newerVariants(d.Name, empty.ProtoReflect().Descriptor(), released) {
				batch := &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: d.Name, RequestId: rand.Text(), Body: encode(v.message)}}}
				all = append(all, newerRequest{v.what + " in a batch", pb.Batch_Execute_FullMethodName, batch, !alone[d.Name]})
			}
		}
	}
	return all
}

type variant struct {
	what    string
	message proto.Message
}

// newerVariants returns one request with all strings set for a command or call that is new, and
// otherwise one request for each new field or enum value, however deep it lies.
func newerVariants(name string, of protoreflect.MessageDescriptor, released map[string]bool) []variant {
	if released[name] {
		return withNewerFields(of, released, nil)
	}
	m := dynamicpb.NewMessage(of)
	for i := range of.Fields().Len() {
		if field := of.Fields().Get(i); field.Kind() == protoreflect.StringKind {
			setField(m, field, sampleOf(field))
		}
	}
	return []variant{{name, m}}
}

func withNewerFields(of protoreflect.MessageDescriptor, released map[string]bool, outer []protoreflect.FullName) (all []variant) {
	if slices.Contains(outer, of.FullName()) {
		return nil
	}
	for i := range of.Fields().Len() {
		field := of.Fields().Get(i)
		add := func(what string, value protoreflect.Value) {
			m := dynamicpb.NewMessage(of)
			setField(m, field, value)
			all = append(all, variant{what, m})
		}
		switch element := elementOf(field); {
		case !released[string(field.FullName())]:
			add(string(field.FullName()), sampleOf(element))
		case element.Message() != nil:
			for _, inner := range withNewerFields(element.Message(), released, append(outer, of.FullName())) {
				add(inner.what, protoreflect.ValueOfMessage(inner.message.ProtoReflect()))
			}
		case element.Enum() != nil:
			for j := range element.Enum().Values().Len() {
				if v := element.Enum().Values().Get(j); !released[string(v.FullName())] {
					add(string(v.FullName()), protoreflect.ValueOfEnum(v.Number()))
				}
			}
		}
	}
	return all
}

func elementOf(field protoreflect.FieldDescriptor) protoreflect.FieldDescriptor {
	if field.IsMap() {
		return field.MapValue()
	}
	return field
}

func setField(m protoreflect.Message, field protoreflect.FieldDescriptor, value protoreflect.Value) {
	switch {
	case field.IsMap():
		m.Mutable(field).Map().Set(sampleOf(field.MapKey()).MapKey(), value)
	case field.IsList():
		m.Mutable(field).List().Append(value)
	default:
		m.Set(field, value)
	}
}

// sampleOf returns a value for a field that is not its default.
func sampleOf(field protoreflect.FieldDescriptor) protoreflect.Value {
	switch field.Kind() {
	case protoreflect.MessageKind:
		return protoreflect.ValueOfMessage(dynamicpb.NewMessage(field.Message()))
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(1)
	case protoreflect.StringKind:
		return protoreflect.ValueOfString("/user/ada")
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte("x"))
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return protoreflect.ValueOfInt32(1)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return protoreflect.ValueOfUint32(1)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(1)
	}
	return protoreflect.ValueOfInt64(1)
}

// sendAll sends the requests to one node, once each. None that would go into the log may succeed,
// and a new node with a new leader must say that the format is the reason.
func sendAll(t *testing.T, c *cluster.Cluster, via string, requests []newerRequest, newNode, newLeader bool) {
	t.Helper()
	conn := c.Dial(via).Node(c.Node(via).Address())
	for _, r := range requests {
		err := send(t.Context(), conn, r)
		switch {
		case !r.logged:
		case err == nil:
			t.Errorf("%s, sent to %s: it was accepted", r.what, via)
		case newNode && newLeader && !asksForUpgrade(err):
			t.Fatalf("%s, sent to %s: got %v, want a refusal that names the format", r.what, via, err)
		}
	}
}

// asksForUpgrade reports whether a request was refused because the cluster's format is too old for it, or too old
// to be served at all.
func asksForUpgrade(err error) bool {
	return strings.Contains(err.Error(), "needs format") || strings.Contains(err.Error(), "cluster upgrade")
}

// send makes the call. It tries again only while there is no leader that has caught up.
func send(ctx context.Context, conn grpc.ClientConnInterface, r newerRequest) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for {
		err := sendOnce(ctx, conn, r)
		if fault.KindOf(err) != fault.Unavailable || asksForUpgrade(err) {
			return err
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return err
		}
	}
}

func sendOnce(ctx context.Context, conn grpc.ClientConnInterface, r newerRequest) error {
	if r.method != pb.Batch_Execute_FullMethodName {
		return fault.FromGRPC(conn.Invoke(ctx, r.method, r.message, new(emptypb.Empty)))
	}
	res := new(pb.BatchResponse)
	if err := conn.Invoke(ctx, r.method, r.message, res); err != nil {
		return fault.FromGRPC(err)
	}
	if f := res.Answers[0].Fault; f != nil {
		return fault.Kind(f.Kind).New("%s", f.Message)
	}
	return nil
}
