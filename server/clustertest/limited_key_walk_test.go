//go:build !quick

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// TestLimitedKeysKeepToTheirLimits makes every call of the API with a read-only key, and with a key for lab.
// It starts from the call's example in accessOf, and puts each name and id of zeta into each text field.
func TestLimitedKeysKeepToTheirLimits(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		readOnly := &keyWalk{keySite: s, key: s.key(&pb.CreateAccessKeyRequest{ReadOnly: true})}
		forLab := &keyWalk{keySite: s, key: s.keyUnder(s.lab.project, s.lab.dataset, s.lab.account)}
		lab, zeta := s.observe(s.lab), s.observe(s.zeta)

		changes := readOnly.changes()
		// Following a job changes only whether its worker sends the output at once.
		changes = slices.DeleteFunc(changes, func(c string) bool { return strings.HasPrefix(c, pb.Job_Follow_FullMethodName+" ") })
		if len(changes) > 0 || s.observe(s.lab) != lab || s.observe(s.zeta) != zeta {
			t.Errorf("the read-only key changed something, or got a credential:\n%s", strings.Join(changes, "\n"))
		}
		if escapes := forLab.escapes(); len(escapes) > 0 {
			t.Errorf("the key for lab reached zeta:\n%s", strings.Join(escapes, "\n"))
		}
		if got := s.observe(s.zeta); got != zeta {
			t.Errorf("the key for lab changed zeta from\n%s\nto\n%s", zeta, got)
		}

		// The walk must find much if the limits do include zeta.
		forBoth := &keyWalk{keySite: s, key: s.keyUnder(s.lab.project, s.lab.dataset, s.lab.account, s.zeta.project, s.zeta.dataset, s.zeta.account)}
		found := strings.Join(forBoth.escapes(), "\n")
		for _, want := range []string{
			"Drive/Stat alone", "Drive/Op alone", "Drive/Abandon", "Job/Show", "Job/Submit in a transaction", "Job/Cancel",
			"Ledger/Balance in a batch", "Usage/Report", "Acl/Check ", "Project/Projects", "PROPFIND", "DELETE",
			"Bucket/Lend", "Bucket/SignObjects", "Bucket/Objects", "Ledger/Transfer in a batch", "Ledger/Transfer in a transaction",
			"Job/Retry in a transaction", "Usage/SlurmJobs",
		} {
			if !strings.Contains(found, want) {
				t.Errorf("the walk does not notice that a key reaches zeta with %s", want)
			}
		}
	})
}

type keyWalk struct {
	*keySite
	key  *pb.CreateAccessKeyResponse
	sent int
}

// An attempt is one request, and one way to send it.
type attempt struct {
	call    api.Call
	way     string
	request proto.Message
	// twin is the request with something that does not exist in place of zeta's, or nil if it has nothing of zeta.
	twin proto.Message
	// text is zeta's name or id in the request, and missing takes its place in the twin.
	text, missing string
}

// asTwin rewrites a response that repeats the request to the one that the twin should get.
func (a attempt) asTwin(res proto.Message) string {
	return strings.ReplaceAll(fmt.Sprint(res), strconv.Quote(a.text), strconv.Quote(a.missing))
}

func (a attempt) String() string { return fmt.Sprintf("%s %s with %v", a.call.Name, a.way, a.request) }

// changes returns the writes that succeed, and the calls that return a credential.
func (w *keyWalk) changes() (found []string) {
	w.walk(func(a attempt, res proto.Message, err error) {
		if err == nil && (!a.call.Read || hasToken(res)) {
			found = append(found, a.String())
		}
	})
	for _, request := range w.fileRequests(w.lab) {
		if got := w.askFile(request); got.status < 400 && !slices.Contains([]string{"GET", "HEAD", "PROPFIND"}, request.verb) {
			found = append(found, fmt.Sprint(request, got))
		}
	}
	return found
}

// escapes returns the calls that tell of zeta, get another answer because something of zeta exists, or return a credential.
func (w *keyWalk) escapes() (found []string) {
	for _, folder := range []string{"/dav/", "/dav/zeta/", "/drive/"} {
		if got := w.askHTTP(w.key, "PROPFIND", folder, "Depth", "1"); got.status < 400 && strings.Contains(string(got.body), "zeta") {
			found = append(found, fmt.Sprint("PROPFIND ", folder, got))
		}
	}
	var copied bool // whether a write may have put the word zeta into lab
	w.walk(func(a attempt, res proto.Message, err error) {
		if err != nil {
			if other := w.otherRefusal(a, err); other != nil {
				found = append(found, fmt.Sprintf("%v: %v, but without zeta: %v", a, err, other))
			}
			return
		}
		escaped := hasToken(res)
		if a.twin == nil {
			escaped = escaped || !copied && strings.Contains(fmt.Sprint(res), "zeta")
		} else {
			copied = !a.call.Read
			other, err := w.send(a.call, a.way, a.twin)
			escaped = escaped || err != nil || a.call.Read && a.asTwin(res) != a.asTwin(other)
		}
		if escaped {
			found = append(found, fmt.Sprintf("%v: %.300v", a, fmt.Sprint(res)))
		}
	})
	for _, request := range w.fileRequests(w.zeta) {
		if got := w.askFile(request); got.status < 400 {
			found = append(found, fmt.Sprint(request, got))
		}
	}
	return found
}

// otherRefusal returns the refusal of an attempt's twin, if it differs. The attempt has then got past the limits,
// even if it failed later, for example for lack of funds.
func (w *keyWalk) otherRefusal(a attempt, refusal error) error {
	if a.twin == nil {
		return nil
	}
	_, other := w.send(a.call, a.way, a.twin)
	if other == nil {
		return errors.New("it succeeds")
	}
	anonymous := strings.NewReplacer(a.missing, "", a.text, "", "void", "", "zeta", "")
	if anonymous.Replace(other.Error()) == anonymous.Replace(refusal.Error()) {
		return nil
	}
	return other
}

// hasToken reports whether a response has a signed token, or the secret of a key.
func hasToken(res proto.Message) (has bool) {
	eachText(res.ProtoReflect(), func(field protoreflect.FieldDescriptor, text string) string {
		has = has || strings.HasPrefix(text, "eyJ") || field.Name() == "secret" || field.Name() == "certificate"
		return text
	})
	return has
}

// walk calls answered for each attempt. Reads come first.
func (w *keyWalk) walk(answered func(attempt, proto.Message, error)) {
	examples := accessOf()
	for _, reads := range []bool{true, false} {
		for _, name := range slices.Sorted(maps.Keys(methodsIn("acquired.v1"))) {
			call, _ := api.Find(name)
			if call.Read != reads || call.Open {
				continue
			}
			example := proto.Clone(examples[name].request(1))
			eachText(example.ProtoReflect(), func(_ protoreflect.FieldDescriptor, text string) string { return w.inLab(text) })
			for _, way := range waysOf(call) {
				w.vary(attempt{call: call, way: way, request: example}, answered)
			}
		}
	}
}

func waysOf(call api.Call) []string {
	if call.Read {
		return []string{"alone", "in a batch"}
	}
	return []string{"alone", "in a batch", "in a transaction"}
}

// vary sends an example and its variants, unless the key may not make the call at all.
func (w *keyWalk) vary(example attempt, answered func(attempt, proto.Message, error)) {
	try := func(a attempt) error {
		res, err := w.send(a.call, a.way, a.request)
		answered(a, res, err)
		return err
	}
	err := try(example)
	if (answer{fault.Denied, "cannot call"}).is(err) || (answer{fault.Denied, "is read-only"}).is(err) {
		return
	}
	z := w.zeta
	for _, slot := range textSlots(example.request.ProtoReflect(), 3) {
		for _, text := range []string{z.project, z.drive, z.file, z.dataset, z.account, z.job, z.upload, z.version, z.share} {
			if text == z.account && slot[len(slot)-1].FullName() == "acquired.v1.Transfer.credit" {
				continue // a key may pay anybody: see TestKeysForAnAccountAndAResource
			}
			missing := strings.ReplaceAll(text, "zeta", "void")
			if missing == text {
				missing += "999"
			}
			variant := example
			variant.request, variant.twin = withText(example.request, slot, text), withText(example.request, slot, missing)
			variant.text, variant.missing = text, missing
			_ = try(variant)
		}
	}
}

// inLab replaces a path of an example with the one of its kind that lab has.
func (w *keyWalk) inLab(text string) string {
	if text == someone {
		return keyOwner
	}
	if strings.HasPrefix(text, "/drive/") && strings.HasSuffix(text, "/f") {
		return w.lab.file
	}
	for _, own := range []string{w.lab.project, w.lab.drive, w.lab.dataset, w.lab.account, "/queue/q", soldResource} {
		if top, _, _ := strings.Cut(own[1:], "/"); strings.HasPrefix(text, "/"+top+"/") {
			return own
		}
	}
	return text
}

// send returns the first response to a request.
func (w *keyWalk) send(call api.Call, way string, request proto.Message) (proto.Message, error) {
	w.sent++
	m, _ := api.Method(call.Name)
	res := api.MessageType(m.Output()).New().Interface()
	switch way {
	case "in a batch":
		body, err := proto.Marshal(request)
		succeeds(w.t)(body, err)
		envelope := pb.Batch_Execute_FullMethodName
		one := &pb.BatchCall{Command: call.Command, Body: body, RequestId: fmt.Sprint(w.key.Id, w.sent)}
		if call.Read {
			envelope, one.RequestId = pb.Batch_Read_FullMethodName, ""
		}
		answers := new(pb.BatchResponse)
		if err := w.invoke(envelope, &pb.BatchRequest{Calls: []*pb.BatchCall{one}}, answers); err != nil {
			return nil, err
		}
		return res, proto.Unmarshal(answers.Answers[0].Body, res)
	case "in a transaction":
		step, err := anypb.New(request)
		succeeds(w.t)(step, err)
		done := new(pb.TransactResponse)
		if err := w.invoke(pb.Batch_Transact_FullMethodName, &pb.TransactRequest{Steps: []*anypb.Any{step}}, done); err != nil {
			return nil, err
		}
		return done.Responses[0].UnmarshalNew()
	}
	return res, w.invoke(call.Name, request, res)
}

func (w *keyWalk) invoke(name string, request, response proto.Message) error {
	ctx, cancel := context.WithTimeout(withHeaders(w.t.Context(), "authorization", bearerHeader(w.key)), time.Second)
	defer cancel()
	stream, err := w.wire.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, name)
	if err != nil {
		return fault.FromGRPC(err)
	}
	_ = stream.SendMsg(request) // RecvMsg reports any error
	_ = stream.CloseSend()
	if err := stream.RecvMsg(response); err != nil {
		return fault.FromGRPC(err)
	}
	if batch, ok := response.(*pb.BatchResponse); ok && batch.Answers[0].Fault != nil {
		return &fault.Fault{Kind: fault.Kind(batch.Answers[0].Fault.Kind), Message: batch.Answers[0].Fault.Message}
	}
	return nil
}

type fileRequest struct{ verb, path, destination string }

// fileRequests returns the requests of WebDAV and of /drive/ that read or change a tenant's drive.
func (w *keyWalk) fileRequests(n tenant) []fileRequest {
	file, other := davPath(n.file), davPath(w.lab.file)
	return []fileRequest{
		{"GET", file, ""}, {"HEAD", file, ""}, {"PROPFIND", file, ""}, {"GET", n.file, ""}, {"GET", n.drive + "/?zip", ""}, {"GET", "/dav/" + n.share, ""},
		{"PUT", file + ".put", ""}, {"PUT", n.file + ".put", ""}, {"MKCOL", file + ".folder", ""}, {"LOCK", file, ""}, {"PROPPATCH", file, ""},
		{"COPY", file, other + ".in"}, {"COPY", other, file + ".out"}, {"MOVE", other, file + ".moved"},
		{"DELETE", n.file + ".put", ""}, {"MOVE", file + ".out", other + ".taken"}, {"DELETE", file, ""},
	}
}

func (w *keyWalk) askFile(r fileRequest) reply {
	headers := []string{"Depth", "0"}
	if r.destination != "" {
		headers = []string{"Destination", w.rest.base + r.destination}
	} else if r.verb == "DELETE" {
		headers = nil
	}
	return w.askHTTP(w.key, r.verb, r.path, headers...)
}

// A textSlot leads to a text field. In a list it means the first element.
type textSlot []protoreflect.FieldDescriptor

// textSlots returns all text fields of a message down to a depth, whether or not they are set.
func textSlots(m protoreflect.Message, depth int) (slots []textSlot) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		switch {
		case field.Kind() == protoreflect.StringKind:
			slots = append(slots, textSlot{field})
		case field.Message() != nil && !field.IsMap() && depth > 1:
			for _, inner := range textSlots(firstMessage(m.New(), field), depth-1) {
				slots = append(slots, append(textSlot{field}, inner...))
			}
		}
	}
	return slots
}

func firstMessage(m protoreflect.Message, field protoreflect.FieldDescriptor) protoreflect.Message {
	if !field.IsList() {
		return m.Mutable(field).Message()
	}
	list := m.Mutable(field).List()
	if list.Len() == 0 {
		list.AppendMutable()
	}
	return list.Get(0).Message()
}

// withText returns a copy of a request with one text replaced.
func withText(request proto.Message, slot textSlot, text string) proto.Message {
	request = proto.Clone(request)
	m, last := request.ProtoReflect(), slot[len(slot)-1]
	for _, field := range slot[:len(slot)-1] {
		m = firstMessage(m, field)
	}
	if last.IsList() {
		m.Clear(last)
		m.Mutable(last).List().Append(protoreflect.ValueOfString(text))
	} else {
		m.Set(last, protoreflect.ValueOfString(text))
	}
	return request
}

// eachText replaces every text that is set in a message.
func eachText(m protoreflect.Message, replace func(protoreflect.FieldDescriptor, string) string) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		visit := func(v protoreflect.Value) protoreflect.Value {
			if field.Kind() == protoreflect.StringKind {
				return protoreflect.ValueOfString(replace(field, v.String()))
			}
			if field.Message() != nil {
				eachText(v.Message(), replace)
			}
			return v
		}
		if field.IsList() {
			for i := range value.List().Len() {
				value.List().Set(i, visit(value.List().Get(i)))
			}
		} else if !field.IsMap() {
			m.Set(field, visit(value))
		}
		return true
	})
}
