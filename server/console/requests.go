package console

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A request is an API call (a command) that a user asks somebody else to approve, usually for lack of permission to
// make it directly. This file serves the page of one request. UntilUnixNanos is the request's expiry, and is set only
// while it is open.

// requestPage is one request, with what exactly would be done.
type requestPage struct {
	*pb.AskedCommand
	Fields []field
	// Own reports that the user made the request, and so cannot approve it.
	Own bool
	// Answers reports whether the request is open, and the user can withdraw or decide it.
	Answers bool
	// Once identifies this copy of the page's forms.
	Once string
	// Payments are set while the request is open.
	Payments []payment
	// Debt is set if approval would pay a debt of the project at once.
	Debt *paidDebt
	// Refused is why the answer that was just given failed.
	Refused fieldRefusal
	// Typed holds the inputs of that failed answer. The key "answer" names the button that was pressed.
	Typed values
	// Asked and Approved are the requested and approved amounts, with their unit. Asked is empty if the approver cannot
	// change the amount.
	Asked, Approved string
	// URL is that of an approved public link.
	URL string
	// Files is set while a request that shares or deletes files is open.
	Files requestedFiles
	// Cautions are about the period of a requested allocation, and Others are the project's other open requests for
	// funds. Both are set while the request is open.
	Cautions []string
	Others   []*pb.AskedCommand
	// Remedies are set once a request for funds is decided.
	Remedies []remedy
}

// InWords reports whether the page can collapse the technical summary, which lists paths. An approver always sees the
// summary, unless the headline and the list of changes describe everything that the command does.
func (p requestPage) InWords() bool {
	if payerHeadline(p.AskedCommand) != "" || linkHeadline(p.AskedCommand) != "" {
		return true
	}
	if len(p.Summary) == 1 && (p.Own || about(p.AskedCommand) == p.Summary[0]) { // it would repeat the headline
		return true
	}
	complete := p.Command == "project.create" || strings.HasPrefix(p.Command, "allocation.")
	return len(p.Changes) > 0 && (complete || p.Own) || complete && p.UntilUnixNanos == 0
}

// UsualApprover says who has the command's permissions under the default rules. The API does not name the approvers,
// because the asker may not be allowed to see them.
func (p requestPage) UsualApprover() string {
	switch p.Command {
	case "project.add_member", "project.add_members", "project.change_member", "project.remove_member", "project.change",
		"usage.set_member_cap", "usage.remove_member_cap", "drive.share":
		return "the project's manager or a deputy"
	}
	return "an administrator of this site"
}

// LastDay returns the last day that was asked for, for a date input.
func (p requestPage) LastDay() string { return dateInput(max(p.EndUnixNanos-1, 0)) }

// field is a labelled value on a page. For a request, the label is the name of the protobuf field.
type field struct{ Name, Value string }

func request(v *visit) error {
	if draft := v.takeDraft(); draft != nil {
		return showRequest(v, fieldRefusal{message: draftNotice}, draft)
	}
	return showRequest(v, fieldRefusal{}, nil)
}

func showRequest(v *visit, refused fieldRefusal, typed url.Values) error {
	r, err := v.request.Describe(v.Context(), &pb.DescribeRequestRequest{Id: v.PathValue("id")})
	if err != nil {
		return err
	}
	page := requestPage{AskedCommand: r, Fields: fieldsOf(r.Message), Own: r.Asker == v.Me.Principal, Once: rand.Text(), Refused: refused}
	if r.State != "open" { // the page has no inputs to show the error beside
		page.Refused.input = ""
	}
	page.Typed = values{}
	for name := range typed {
		page.Typed[name] = typed.Get(name)
	}
	if r.UntilUnixNanos != 0 {
		if page.Answers, err = v.takesPartIn(r.Id); err != nil {
			return err
		}
	}
	if page.URL, err = v.approvedLink(r); err != nil {
		return err
	}
	page.Asked, page.Approved = v.sayAmount(r, r.Amount), v.sayAmount(r, r.ApprovedAmount)
	command, unknown := r.Message.UnmarshalNew()
	if err := page.addRemedies(v, command); err != nil {
		return err
	}
	if unknown == nil && r.State == "open" {
		page.Cautions = v.warnOfRequestedPeriod(command)
		if err := page.addOtherRequests(v); err != nil {
			return err
		}
		if err := page.describeMoney(v, command); err != nil {
			return err
		}
		page.describeDebt(v, command)
		if err := page.describeFiles(v, command); err != nil {
			return err
		}
		if err := page.warnOfDepartment(v, command); err != nil {
			return err
		}
	}
	return v.showWithStatus(refused.pageStatus(), "request", "Request "+r.Id, "acquired request show "+r.Id, page)
}

// fieldsOf flattens all populated fields of a message into a list.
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

// sayAmount writes an amount in the asset or unit of a request.
func (v *visit) sayAmount(r *pb.AskedCommand, amount string) string {
	switch {
	case amount == "":
		return ""
	case r.Resource != "":
		return quotaKind.say(v, values{"resource": r.Resource}, amount)
	}
	return unit.Amount(amount, r.Asset)
}

// amendedApproval returns an approval with the values that the approver has edited.
func (v *visit) amendedApproval(id string) (*pb.ApproveRequestRequest, error) {
	r, err := v.request.Describe(v.Context(), &pb.DescribeRequestRequest{Id: id})
	if err != nil {
		return nil, err
	}
	approval := &pb.ApproveRequestRequest{Id: id}
	switch amount := strings.TrimSpace(v.PostFormValue("amount")); {
	case amount == v.sayAmount(r, r.Amount):
	case r.Resource != "":
		approval.Amount, err = quotaKind.read(v, values{"resource": r.Resource}, amount)
	default:
		approval.Amount, err = unit.ParseAmount(amount, r.Asset)
	}
	if err != nil {
		return nil, aboutInput(err, "amount")
	}
	if end := v.PostFormValue("end"); end != "" && end != dateInput(r.EndUnixNanos-1) {
		if approval.EndUnixNanos, err = parseDate(end, 24*time.Hour); err != nil {
			return nil, aboutInput(err, "end")
		}
	}
	return approval, nil
}

// sendAnswer does what the pressed button says, and returns the confirmation and the next page.
func sendAnswer(v *visit, id string) (done, next string, err error) {
	switch v.PostFormValue("answer") {
	case "approve":
		_, err = v.request.Approve(v.once(), &pb.ApproveRequestRequest{Id: id})
		return "Request " + id + " is approved.", "/requests/", err
	case "amend":
		approval, err := v.amendedApproval(id)
		if err == nil {
			_, err = v.request.Approve(v.once(), approval)
		}
		return "Request " + id + " is approved.", "/requests/" + id, err
	case "comment":
		_, err = v.request.Comment(v.once(), &pb.CommentOnRequestRequest{Id: id, Text: plainText(v.PostFormValue("text"))})
		return "Your message is sent.", "/requests/" + id, err
	case "deny":
		_, err = v.request.Deny(v.once(), &pb.DenyRequestRequest{Id: id, Reason: v.PostFormValue("reason")})
		return "Request " + id + " is denied.", "/requests/", err
	case "withdraw":
		_, err = v.request.Withdraw(v.once(), &pb.WithdrawRequestRequest{Id: id})
		return "Request " + id + " is withdrawn.", "/requests/", err
	}
	return "", "", fault.Invalid.New("the decision must be approve, amend, comment, deny or withdraw")
}

// answerRequest handles the forms of a request's page.
func answerRequest(v *visit) error {
	if v.PostFormValue(resumeInput) != "" {
		return showRequest(v, fieldRefusal{message: draftNotice}, v.PostForm)
	}
	done, next, err := sendAnswer(v, v.PathValue("id"))
	var inputs []string
	if v.PostFormValue("answer") == "amend" {
		inputs = slices.DeleteFunc([]string{"amount", "end"}, func(name string) bool { return !v.PostForm.Has(name) })
	}
	if refused, ok := refusalOf(err, inputs...); ok && !errors.Is(err, fault.Unavailable) {
		refused.message = withLastDay(refused.message, v.PostFormValue("end"))
		return showRequest(v, refused, v.PostForm)
	}
	if err != nil {
		return err
	}
	return v.confirm(done, next)
}

// AskerIsRemoved reports whether the user who made the request has been removed, so that the path may belong to
// somebody else.
func (p requestPage) AskerIsRemoved() bool { return isFormerName(p.Asker) }
