package web

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rest"
)

// requestPage is one request, with what exactly would be done.
type requestPage struct {
	*pb.AskedCommand
	Fields []field
	// Own: the person asked, and so cannot approve.
	Own bool
	// Once identifies this copy of the page's forms.
	Once string
	// Payments and Allocation are set while the request is open.
	Payments   []payment
	Allocation *pb.ProjectAllocation
	// End is when the allocation that is granted or extended would end.
	End int64
	// Refusal is why the answer that was just given failed.
	Refusal string
}

// field is a value in a message, under the name of the .proto file.
type field struct{ Name, Value string }

func request(v *visit) error { return showRequest(v, http.StatusOK, "") }

func showRequest(v *visit, status int, refusal string) error {
	r, err := v.request.Describe(v.Context(), &pb.DescribeRequestRequest{Id: v.PathValue("id")})
	if err != nil {
		return err
	}
	page := requestPage{AskedCommand: r, Fields: fieldsOf(r.Message), Own: r.Asker == v.Me.Principal, Once: rand.Text(), Refusal: refusal}
	if command, err := r.Message.UnmarshalNew(); err == nil && r.State == "open" {
		if err := page.describeMoney(v, command); err != nil {
			return err
		}
	}
	return v.showWithStatus(status, "request", "Request "+r.Id, "acquired request show "+r.Id, page)
}

// fieldsOf lists all that is set in a message.
func fieldsOf(packed *anypb.Any) []field {
	m, err := packed.UnmarshalNew()
	if err != nil {
		return []field{{"message", "This release does not know " + packed.GetTypeUrl()}}
	}
	return appendFields(nil, "", m.ProtoReflect())
}

func appendFields(all []field, before string, m protoreflect.Message) []field {
	for i := range m.Descriptor().Fields().Len() {
		f := m.Descriptor().Fields().Get(i)
		name := before + string(f.Name())
		switch {
		case !m.Has(f):
		case f.IsMap():
			m.Get(f).Map().Range(func(k protoreflect.MapKey, value protoreflect.Value) bool {
				all = appendValue(all, name+" "+k.String(), f.MapValue(), value)
				return true
			})
		case f.IsList():
			for i := range m.Get(f).List().Len() {
				all = appendValue(all, fmt.Sprintf("%s %d", name, i+1), f, m.Get(f).List().Get(i))
			}
		default:
			all = appendValue(all, name, f, m.Get(f))
		}
	}
	return all
}

func appendValue(all []field, name string, f protoreflect.FieldDescriptor, v protoreflect.Value) []field {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return appendFields(all, name+" › ", v.Message())
	case protoreflect.BytesKind:
		return append(all, field{name, base64.StdEncoding.EncodeToString(v.Bytes())})
	}
	return append(all, field{name, v.String()})
}

var answered = map[string]string{"approve": "approved", "deny": "denied", "withdraw": "withdrawn"}

// answerRequest approves, denies or withdraws the request of the page.
func answerRequest(v *visit) error {
	id := v.PathValue("id")
	var err error
	switch v.PostFormValue("answer") {
	case "approve":
		_, err = v.request.Approve(v.once(), &pb.ApproveRequestRequest{Id: id})
	case "deny":
		_, err = v.request.Deny(v.once(), &pb.DenyRequestRequest{Id: id, Reason: v.PostFormValue("reason")})
	case "withdraw":
		_, err = v.request.Withdraw(v.once(), &pb.WithdrawRequestRequest{Id: id})
	default:
		err = fault.Invalid.New("the answer is approve, deny or withdraw")
	}
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && refusal.Kind != fault.Unauthenticated && refusal.Kind != fault.Unavailable {
		return showRequest(v, rest.Status(refusal), refusal.Message)
	}
	if err != nil {
		return err
	}
	return v.confirm("Request "+id+" is "+answered[v.PostFormValue("answer")]+".", "/requests/")
}
