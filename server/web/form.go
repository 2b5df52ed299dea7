package web

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
	"acquired/server/rest"
)

// An action is a form that makes one API call. It is served at /do/NAME, where the query fills in
// its inputs. In its texts, {name} stands for the value of an input.
type action struct {
	title string
	// call is the full name of the gRPC method.
	call   string
	inputs []input
	// button replaces "Save".
	button string
	// warning makes the action destructive, and says what it affects.
	warning string
	// facts returns the current state of what the action affects.
	facts func(*visit, values) ([]field, error)
	// allowed chooses between Save and Request. Nil is Save. The API still decides: if it denies a
	// Save, the form comes back with Request.
	allowed func(*visit, values) (bool, error)
	// prepare completes the request.
	prepare func(*visit, proto.Message) error
	// done confirms the action, on the page whose address next returns.
	done string
	next func(values) string
	// secrets returns what the response reveals only once, to be shown instead of the next page.
	secrets func(*visit, proto.Message) ([]field, error)
}

// values are the texts of a form, by input name.
type values map[string]string

// fill replaces each {name} in text.
func (vs values) fill(text string) string {
	var pairs []string
	for name, value := range vs {
		pairs = append(pairs, "{"+name+"}", value)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// form is an action as one user has filled it in.
type form struct {
	action
	values values

	Title, Address, Button, Warning, Back string
	Facts                                 []field
	Controls                              []control
	// Once identifies this copy of the form, so that submitting it twice has one effect.
	Once string
	// Request reports that submitting asks for approval.
	Request bool
	Reason  string
	// Unseen are the paths that the user cannot see, and has been warned about.
	Unseen string
	// Refusal is an error that belongs to no control.
	Refusal string
}

// newForm fills in an action from a query or a submitted form.
func newForm(name string, given url.Values) (*form, error) {
	a, ok := actions[name]
	if !ok {
		return nil, fault.NotFound.New("the form %.60q does not exist", name)
	}
	f := &form{action: a, values: values{}, Address: "/do/" + name, Once: cmp.Or(given.Get("once"), rand.Text()), Reason: given.Get("why"), Unseen: given.Get("unseen")}
	fixed := values{}
	for _, in := range a.inputs {
		c := in.control(f.newRequest(), given.Get(in.name()))
		if in.fixed && c.Value == "" && !in.optional {
			return nil, fault.Invalid.New("the address lacks the parameter %q", c.Name)
		}
		f.Controls, f.values[c.Name] = append(f.Controls, c), c.Value
		if in.under != "" {
			f.values[c.Name] = strings.Join(in.paths(f.newRequest(), c.Value), ", ")
		}
		if in.fixed {
			fixed[c.Name] = c.Value
		}
	}
	f.Title, f.Warning, f.Back = f.values.fill(a.title), f.values.fill(a.warning), a.next(fixed)
	return f, nil
}

func (a *action) newRequest() protoreflect.Message {
	method, _ := api.Method(a.call)
	return api.MessageType(method.Input()).New()
}

// requestable reports whether the call can be stored until somebody approves it.
func (a *action) requestable() bool {
	call, _ := api.Find(a.call)
	return !call.Read && !call.Alone
}

func showForm(v *visit) error {
	f, err := newForm(v.PathValue("action"), v.URL.Query())
	if err != nil {
		return err
	}
	f.Once = rand.Text() // never from a link
	if f.allowed != nil && f.requestable() {
		allowed, err := f.allowed(v, f.values)
		if err != nil && !isInvalid(err) && !isHidden(err) {
			return err
		}
		f.Request = !allowed
	}
	return f.show(v, http.StatusOK)
}

func (f *form) show(v *visit, status int) (err error) {
	if f.Button = cmp.Or(f.button, "Save"); f.Request {
		f.Button = "Request"
	}
	if f.facts != nil {
		if f.Facts, err = f.facts(v, f.values); err != nil && !isHidden(err) {
			return err
		}
	}
	for i, in := range f.inputs {
		if in.suggest == nil {
			continue
		}
		if f.Controls[i].Suggestions, err = in.suggest(v); err != nil && !isHidden(err) {
			return err
		}
	}
	return v.showWithStatus(status, "form", f.Title, "", f)
}

func submitForm(v *visit) error {
	f, err := newForm(v.PathValue("action"), v.PostForm)
	if err != nil {
		return err
	}
	f.Request = v.PostFormValue("mode") == "request"
	err = f.submit(v)
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok || refusal.Kind == fault.Unauthenticated {
		return err
	}
	if refusal.Kind != fault.Unavailable { // which may have been applied, and must be retried as it is
		f.Once = rand.Text()
	}
	f.Request = f.Request || refusal.Kind == fault.Denied && f.requestable()
	f.blame(refusal)
	return f.show(v, rest.Status(refusal))
}

func (f *form) submit(v *visit) error {
	m := f.newRequest()
	for _, in := range f.inputs {
		if err := in.set(m, f.values[in.name()]); err != nil {
			return fault.Invalid.New("%v", err).With("field", in.name())
		}
	}
	req := m.Interface()
	if f.prepare != nil {
		if err := f.prepare(v, req); err != nil {
			return err
		}
	}
	if f.Request {
		return f.ask(v, req)
	}
	method, _ := api.Method(f.call)
	res := api.MessageType(method.Output()).New().Interface()
	if err := v.Invoke(v.once(), f.call, req, res); err != nil {
		return err
	}
	if f.secrets == nil {
		return v.confirm(f.values.fill(f.done), f.next(f.values))
	}
	secrets, err := f.secrets(v, res)
	if err != nil {
		return err
	}
	return v.show("secrets", f.Title, "", secretsPage{f.values.fill(f.done), secrets, f.Back})
}

// secretsPage shows the credentials that an action created.
type secretsPage struct {
	Done   string
	Fields []field
	Back   string
}

// checkRequest catches likely mistakes, which the API would report only to the approver. The asker
// may know of a path that is hidden from them, so submitting the same paths again is accepted.
func (f *form) checkRequest(v *visit) error {
	var unseen []string
	var first string
	for _, in := range f.inputs {
		text := f.values[in.name()]
		if in.inclusive && text != "" && text < time.Now().UTC().Format(time.DateOnly) {
			return fault.Invalid.New("this day has passed").With("field", in.name())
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
	return fault.NotFound.New("nothing that you can see is at %s: correct it, or press Request again if it is right", f.Unseen).With("field", first)
}

func (f *form) ask(v *visit, req proto.Message) error {
	if err := f.checkRequest(v); err != nil {
		return err
	}
	command, err := anypb.New(req)
	if err != nil {
		return fault.Invalid.New("%v", err)
	}
	made, err := v.request.Make(v.once(), &pb.MakeRequestRequest{Command: command, Reason: f.Reason})
	if err != nil {
		return err
	}
	return v.confirm("Your request is waiting for approval.", "/requests/"+made.Id)
}

// once returns a context whose request id is the same whenever this copy of a form is submitted with
// the same values. Passwords are left out, because request ids appear in the audit log.
func (v *visit) once() context.Context {
	if v.PostFormValue("once") == "" {
		return v.Context()
	}
	public := url.Values{}
	for name, texts := range v.PostForm {
		if name != "password" {
			public[name] = texts
		}
	}
	sum := sha256.Sum256([]byte(v.URL.Path + "?" + public.Encode()))
	return metadata.AppendToOutgoingContext(v.Context(), "acquired-request-id", "console-"+hex.EncodeToString(sum[:16]))
}

// blame puts a refusal beside the control that it most likely is about, or else above the form.
func (f *form) blame(refusal *fault.Fault) {
	var best *control
	most := 0
	for i := range f.Controls {
		c, score := &f.Controls[i], 0
		switch value := f.values[c.Name]; {
		case c.Type == "hidden":
		case refusal.Details["field"] == c.Name:
			score = 4
		case refusal.Kind == fault.Denied:
		case value != "" && refusal.Details["path"] == value:
			score = 3
		case value != "" && mentions(refusal.Message, value):
			score = 2
		case mentions(refusal.Message, c.Name):
			score = 1
		}
		if score > most {
			best, most = c, score
		}
	}
	message := stepNumber.ReplaceAllString(refusal.Message, "")
	if best == nil {
		f.Refusal = message
		return
	}
	best.Refusal = message
}

// stepNumber is how a refusal names a part of the API's request, which means nothing on a form.
var stepNumber = regexp.MustCompile(`^(change|step) \d+: `)

// mentions reports whether a message has text as a whole word or phrase.
func mentions(message, text string) bool {
	spaced := strings.NewReplacer(`"`, " ", ": ", " ", ", ", " ")
	return strings.Contains(" "+spaced.Replace(message)+" ", " "+spaced.Replace(text)+" ")
}

// formAddress returns the address of an action, with pairs of input names and values.
func formAddress(name string, pairs ...string) string { return address("/do/"+name, pairs...) }

// address returns a path with a query made of pairs of names and values. Empty values are left out.
func address(path string, pairs ...string) string {
	query := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}
