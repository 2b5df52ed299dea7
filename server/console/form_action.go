package console

import (
	"net/url"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/proto/api"
	"acquired/server/shared/frontend/correction"
)

// This file is the core of the form framework. An action declares a form, and a form is one user's copy of it. A visit
// is one HTTP request by a logged-in user. A user who may not make the API call can instead submit the form as a
// request, which is stored until somebody approves it.

// An action is a form that makes an API call. It is served at /do/NAME, where the query fills in
// its inputs. In its texts, {name} stands for the value of an input.
type action struct {
	title string
	// intro says what the form is for, if its title does not.
	intro string
	// detour returns nil unless another page probably suits the user better.
	detour func(*visit, values) *detour
	// needsRecentLogin marks a call that the API denies unless the user has just logged in.
	needsRecentLogin bool
	// call is the full name of the gRPC method.
	call   string
	inputs []input
	// moreInputs returns inputs that depend on the site, to follow the others.
	moreInputs func(*visit) ([]input, error)
	// current returns the stored values that the form edits. Only those that the user changes are sent.
	current func(*visit, values) (values, error)
	// overwrites gives the write a precondition, as current and facts do, because it can replace a stored value.
	overwrites bool
	// initial returns defaults for empty inputs, which are sent like typed values.
	initial func(*visit, values) (values, error)
	// button replaces "Save".
	button string
	// warning makes the action destructive, and says what it affects.
	warning string
	// ownWarning comes before it if the input "principal" names the user.
	ownWarning string
	// consequences returns what the user must confirm before a request is sent, or nothing.
	consequences func(*visit, proto.Message) ([]string, error)
	// safer names an action with the same fixed inputs, which the form offers instead.
	safer string
	// facts returns the current state of what the action affects.
	facts func(*visit, values) ([]field, error)
	// previewsFacts offers a Preview button, because the facts depend on what the user types.
	previewsFacts bool
	// firstPreview returns the preview with which the form of a correction opens, from the values that it shows.
	firstPreview func(*visit, values) (correction.Response, error)
	// allowed reports whether the user may make the call, and so chooses between the buttons Save and Request. If it is
	// nil, the form shows Save. The API still decides: if it denies a Save, the form comes back with Request.
	allowed func(*visit, values) (bool, error)
	// prepare completes the request.
	prepare func(*visit, proto.Message) error
	// complete is prepare with the values of the inputs. It can add values for answer and next.
	complete func(*visit, values, proto.Message) error
	// perform, if set, runs instead of call, for an action that needs several API calls. Such an action cannot be
	// submitted for approval.
	perform func(v *visit, vs values, req proto.Message) (confirmation, error)
	// send, if set, makes the call in a custom way. It is not used when the action is submitted for approval.
	send func(v *visit, req proto.Message) (proto.Message, error)
	// forApproval, if set, returns the call to store in a request for approval, in place of one that cannot be stored.
	forApproval func(v *visit, req proto.Message) (proto.Message, error)
	// answer turns the response into a confirmation and warnings. If it returns an empty done, the field done is used.
	answer func(v *visit, vs values, res proto.Message) (done string, warnings []string)
	// done confirms the action, on the page whose address next returns.
	done string
	next func(values) string
	// nextAfter returns the page of something that the call has created, or "" for next.
	nextAfter func(res proto.Message) string
	// secrets extracts the values that the response reveals only once. They are shown instead of the next page.
	secrets func(*visit, proto.Message) ([]field, error)
}

// A confirmation says what an action has done.
type confirmation struct {
	// done replaces action.done, unless it is empty.
	done     string
	warnings []string
}

// A detour is shown at the top of a form: a text, and a link to another page.
type detour struct{ Text, Link, Address string }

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

func (a *action) newRequest() protoreflect.Message {
	method, _ := api.Method(a.call)
	return api.MessageType(method.Input()).New()
}

// requestable reports whether the call can be stored until somebody approves it.
func (a *action) requestable() bool {
	call, _ := api.Find(a.call)
	return !call.Read && (!call.Unbatched || a.forApproval != nil) && a.perform == nil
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
