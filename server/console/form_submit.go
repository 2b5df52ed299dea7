package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/rest"
	"acquired/server/transport/call"
)

// This file handles a submitted form. The form either makes its API call directly or, if form.Request is set, stores
// the call as a request for somebody else to approve.

func submitForm(v *visit) error {
	if v.PostFormValue(resumeInput) != "" {
		return resumeForm(v, v.PostForm)
	}
	f, err := v.openForm(v.PostForm)
	if err != nil {
		return err
	}
	f.Request = v.PostFormValue("mode") == "request" && f.perform == nil
	f.Tentative = v.PostForm.Has(tentativeInput)
	v.unchanged = f.precondition(v)
	err = f.submit(v)
	refusal := formRefusal(err)
	if refusal == nil {
		return err
	}
	// A form that builds its call from stored values makes another call once it has changed them.
	if refusal.Kind == fault.Conflict && refusal.Details["request_id"] != "" {
		return v.confirm("This form had already been submitted, so it was not applied again.", f.next(f.values))
	}
	// After a definite refusal, the next submission is a new call and gets a new id. After Unavailable, the call may
	// have been applied, so a retry must keep the same id.
	if refusal.Kind != fault.Unavailable {
		f.Once = rand.Text()
	}
	if fault.IsOutdated(refusal) {
		return f.showConflict(v, refusal)
	}
	// If the user lacks permission, offer to ask for approval instead.
	// A denial for lack of permission names a path, and one that only asks for a recent login does not.
	needsOnlyLogin := f.lacksRecentLogin(v) && refusal.Details["path"] == ""
	f.Request = f.Request || refusal.Kind == fault.Denied && f.requestable() && !needsOnlyLogin
	// A corrected value may need no approval after all.
	f.Tentative = f.Tentative || f.Request && f.lacksPermission(v)
	f.blame(refusal)
	return f.show(v, rest.Status(refusal))
}

// read returns the request that the inputs make.
func (f *form) read(v *visit) (proto.Message, error) {
	m := f.newRequest()
	f.takeAssetFromAmount()
	for i, in := range f.inputs {
		c := &f.Controls[i]
		if c.unchanged() {
			continue
		}
		var err error
		if in.kind != nil && in.kind.read != nil && c.Value != "" && !in.fixed {
			f.values[c.Name], err = in.kind.read(v, f.values, c.Value)
		}
		if err == nil {
			err = in.set(m, f.values[c.Name])
		}
		if err != nil {
			return nil, aboutInput(err, c.Name)
		}
		if c.Edits && c.Value == "" {
			in.erase(m)
		}
	}
	if err := checkDayOrder(f.values["start"], f.values["end"]); err != nil {
		return nil, aboutInput(err, "end")
	}
	req := m.Interface()
	if f.prepare != nil {
		if err := f.prepare(v, req); err != nil {
			return nil, err
		}
	}
	if f.complete != nil {
		return req, f.complete(v, f.values, req)
	}
	return req, nil
}

// untouched reports whether this is an edit form in which nothing was edited.
func (f *form) untouched() bool {
	edits := slices.ContainsFunc(f.Controls, func(c control) bool { return c.Edits && c.Type != "hidden" })
	return edits && !slices.ContainsFunc(f.Controls, func(c control) bool {
		return c.Type != "hidden" && !c.unchanged() && (c.Edits || c.Value != "")
	})
}

func (f *form) submit(v *visit) error {
	if f.untouched() && f.Request {
		return fault.Invalid.New("this request asks for no change: edit a field first")
	}
	if f.untouched() {
		return v.confirm("Nothing was changed.", f.next(f.values))
	}
	req, err := f.read(v)
	if err != nil {
		return err
	}
	if v.PostForm.Has(previewInput) {
		return f.showPreview(v, req)
	}
	if f.Request && f.needsNoApproval(v) {
		f.Request, f.Hint = false, "You can do this yourself, so no request was sent. Nothing has been changed yet."
		return f.show(v, http.StatusOK)
	}
	if f.Request {
		return f.ask(v, req)
	}
	if shown, err := f.showConsequences(v, req); shown || err != nil {
		return err
	}
	if f.changesAccess() {
		return f.changeAccess(v, req)
	}
	if f.perform != nil {
		result, err := f.perform(v, f.values, req)
		if err != nil {
			return err
		}
		return v.confirmWith(f.sayDone(v, result), result.warnings, f.next(f.values))
	}
	res, err := f.invoke(v, req)
	if err != nil {
		return err
	}
	v.rememberCorrection(res)
	var result confirmation
	if f.answer != nil {
		result.done, result.warnings = f.answer(v, f.values, res)
	}
	done := f.sayDone(v, result)
	if f.secrets == nil {
		return v.confirmWith(done, append(result.warnings, warningsIn(res)...), f.pageAfter(res))
	}
	secrets, err := f.secrets(v, res)
	if err != nil {
		return err
	}
	return v.show("secrets", f.say(v, f.title), "", secretsPage{done, secrets, f.Back})
}

// pageAfter returns the address of the page that confirms a response.
func (f *form) pageAfter(res proto.Message) string {
	if f.nextAfter == nil {
		return f.next(f.values)
	}
	return cmp.Or(f.nextAfter(res), f.next(f.values))
}

func (f *form) sayDone(v *visit, result confirmation) string {
	if result.done != "" {
		return result.done
	}
	return f.say(v, f.done)
}

// needsNoApproval reports whether a form that opened as a request for approval turns out, with its typed values, to be
// something that the user may do directly.
func (f *form) needsNoApproval(v *visit) bool {
	if !f.Tentative || f.allowed == nil {
		return false
	}
	allowed, err := f.allowed(v, f.values)
	return allowed && err == nil
}

// lacksPermission reports whether action.allowed rules out the typed values.
func (f *form) lacksPermission(v *visit) bool {
	if f.allowed == nil {
		return false
	}
	allowed, err := f.allowed(v, f.values)
	return !allowed && err == nil
}

func (f *form) invoke(v *visit, req proto.Message) (proto.Message, error) {
	if f.send != nil {
		return f.send(v, req)
	}
	method, _ := api.Method(f.call)
	res := api.MessageType(method.Output()).New().Interface()
	return res, v.Invoke(v.once(), f.call, req, res)
}

// secretsPage shows the credentials that an action created.
type secretsPage struct {
	Done   string
	Fields []field
	Back   string
}

// checkRequest catches likely mistakes in a request for approval, which the API cannot report without revealing names.
// It refuses a past date, and warns once about paths that the user cannot see. The user may know of a hidden path, so
// submitting the same paths again is accepted.
func (f *form) checkRequest(v *visit) error {
	var unseen []string
	var first string
	for _, in := range f.inputs {
		text := f.values[in.name()]
		if in.hasPassed(text) {
			return fault.Invalid.New("this date is in the past").With("field", in.name())
		}
		if in.under == "" || in.creates {
			continue
		}
		for _, path := range in.paths(f.newRequest(), text) {
			switch visible, err := v.can("View", path); {
			case err != nil:
				return err
			case !visible:
				unseen, first = append(unseen, path), cmp.Or(first, in.name())
			}
		}
	}
	warned := f.Unseen
	if f.Unseen = strings.Join(unseen, ", "); f.Unseen == "" || f.Unseen == warned {
		return nil
	}
	return fault.NotFound.New("%s does not exist, or you cannot see it: correct the name, or press Request again if the name is right", f.Unseen).With("field", first)
}

// ask stores the form's call as a request for approval.
func (f *form) ask(v *visit, req proto.Message) (err error) {
	if f.forApproval != nil {
		if req, err = f.forApproval(v, req); err != nil {
			return err
		}
	}
	if err := f.checkRequest(v); err != nil {
		return err
	}
	command, err := anypb.New(req)
	if err != nil {
		return fault.Invalid.New("%v", err)
	}
	made, err := v.request.Make(v.once(), &pb.MakeRequestRequest{Command: command, Reason: f.Reason.Value})
	if err != nil {
		return err
	}
	return v.confirmWith("Your request is waiting for approval.", made.Warnings, "/requests/"+made.Id)
}

// once returns a context whose request id is the same whenever this copy of a form is submitted with
// the same values. Passwords are left out, because request ids appear in the audit log. The context also has the
// form's precondition.
func (v *visit) once() context.Context {
	v.keepAnswer()
	ctx := v.Context()
	if v.unchanged.Since != 0 {
		ctx = metadata.AppendToOutgoingContext(ctx, call.HeaderUnchangedSince, v.unchanged.Header())
	}
	if v.PostFormValue("once") == "" {
		return ctx
	}
	public := url.Values{}
	for name, texts := range v.PostForm {
		if name != "password" && name != confirmedInput {
			public[name] = texts
		}
	}
	sum := sha256.Sum256([]byte(v.URL.Path + "?" + public.Encode()))
	return metadata.AppendToOutgoingContext(ctx, "acquired-request-id", "console-"+hex.EncodeToString(sum[:16]))
}
