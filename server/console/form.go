package console

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// This file fills in and shows the form of an action.

// form is an action as one user has filled it in.
type form struct {
	action
	// Once the form has been read, values holds its texts as the API expects them, such as a user's path instead of a
	// name. Controls keep them as they were typed.
	values values

	Title, Intro, Address, Button, Warning, Back string
	Facts                                        []field
	Controls                                     []control
	Detour                                       *detour
	// SaferAddress and SaferButton lead to the safer action, if there is one.
	SaferAddress, SaferButton string
	// Once identifies this copy of the form, so that submitting it twice has one effect.
	Once string
	// ReadAt is the log index at which the form read the stored values, or 0 if its write has no precondition.
	ReadAt uint64
	// Request reports that submitting asks for approval.
	Request bool
	// Tentative reports that Request is only a guess from the empty form, and not the result of a refusal by the API.
	Tentative bool
	// Hint says why a form that was not refused has come back.
	Hint   string
	Reason control
	// User is who filled in the form. Only that user gets it back after a new login.
	User string
	// Unseen are the paths that the user cannot see, and has been warned about.
	Unseen string
	// Consequences wait for the user's confirmation, and Confirmed is a digest of the request that has them.
	Consequences []string
	Confirmed    string
	// Refusal is an error that belongs to no control.
	Refusal string
	// Preview is what submitting the form would do, if the user has asked.
	Preview *correctionTable
	// AccessPreview is its counterpart for a change of access.
	AccessPreview *pb.PreviewPermissionsResponse
}

// tentativeInput is the hidden input that holds form.Tentative.
const tentativeInput = "tentative"

// wasPrefix starts the names of the hidden inputs that hold control.Was.
const wasPrefix = "was."

// findAction returns the action of a /do/ page, with all its inputs.
func (v *visit) findAction() (action, error) {
	name := v.PathValue("action")
	a, ok := actions[name]
	if !ok {
		return a, fault.NotFound.New("the form %.60q does not exist", name)
	}
	if a.moreInputs == nil {
		return a, nil
	}
	more, err := a.moreInputs(v)
	a.inputs = slices.Concat(a.inputs, more)
	return a, err
}

// openForm fills in the action of a /do/ page.
func (v *visit) openForm(given url.Values) (*form, error) {
	a, err := v.findAction()
	if err != nil {
		return nil, err
	}
	return newForm(v.PathValue("action"), a, given)
}

// newForm fills in an action from a query or a submitted form.
func newForm(name string, a action, given url.Values) (*form, error) {
	f := &form{
		action: a, Intro: a.intro, values: values{}, Address: "/do/" + name, Once: cmp.Or(given.Get("once"), rand.Text()), Unseen: given.Get("unseen"),
		Reason: control{Name: "why", Label: "Justification", Type: "textarea", Value: plainText(given.Get("why"))},
		ReadAt: parseReadAt(given.Get(readAtInput)),
	}
	fixed := values{}
	for _, in := range a.inputs {
		text := given.Get(in.name())
		if in.several {
			text = strings.Join(given[in.name()], ",")
		}
		c := in.control(f.newRequest(), text)
		if in.fixed && c.Value == "" && !in.optional {
			return nil, fault.Invalid.New("the URL is missing the parameter %q", c.Name)
		}
		c.Was, c.Edits = given.Get(wasPrefix+c.Name), given.Has(wasPrefix+c.Name)
		f.Controls = append(f.Controls, c)
		value := c.Value
		if value == "" && in.derive != nil {
			value = in.derive(f.values)
		}
		if in.under != "" {
			value = strings.Join(in.paths(f.newRequest(), value), ", ")
		}
		f.values[c.Name] = value
		if in.fixed {
			fixed[c.Name] = c.Value
		}
	}
	f.Back = a.next(fixed)
	if a.safer != "" {
		query := url.Values{}
		for name, value := range fixed {
			query.Set(name, value)
		}
		f.SaferAddress, f.SaferButton = "/do/"+a.safer+"?"+query.Encode(), actions[a.safer].button
	}
	return f, nil
}

// say replaces each {name} in one of the action's texts by the input's value, in human-readable form.
func (f *form) say(v *visit, text string) string {
	said := maps.Clone(f.values)
	for _, in := range f.inputs {
		name := in.name()
		if date, err := time.Parse(time.DateOnly, said[name]); err == nil && strings.HasSuffix(in.field, timeSuffix) {
			said[name] = date.Format(dayLayout)
		}
		if in.kind != nil && in.kind.say != nil && said[name] != "" && strings.Contains(text, "{"+name+"}") {
			said[name] = in.kind.say(v, f.values, said[name])
		}
	}
	return said.fill(text)
}

func showForm(v *visit) error {
	if draft := v.takeDraft(); draft != nil {
		return resumeForm(v, draft)
	}
	if v.URL.Query().Has(resumeInput) { // the draft has expired, or is somebody else's
		return v.goTo("/")
	}
	f, err := v.openForm(v.URL.Query())
	if err != nil {
		return err
	}
	// Ignore any value from the URL, so that a link cannot choose the id of the submission.
	f.Once = rand.Text()
	f.markRead(v)
	if err := f.prefill(v); err != nil {
		return err
	}
	if f.allowed != nil && f.requestable() {
		allowed, err := f.allowed(v, f.values)
		if err != nil && !isInvalid(err) && !isHidden(err) {
			return err
		}
		f.Request, f.Tentative = !allowed, !allowed
	}
	f.previewIfComplete(v)
	f.addFirstPreview(v)
	return f.show(v, http.StatusOK)
}

// resumeForm shows a form as it was when its user's login ended. It never submits it.
func resumeForm(v *visit, draft url.Values) error {
	f, err := v.openForm(draft)
	if err != nil {
		return err
	}
	f.Request, f.Refusal = draft.Get("mode") == "request", draftNotice
	f.Tentative = draft.Has(tentativeInput)
	return f.show(v, http.StatusOK)
}

// prefill puts the stored values and the defaults into a new form. What the user may not read stays empty.
func (f *form) prefill(v *visit) error {
	var stored, defaults values
	var err error
	if f.current != nil {
		if stored, err = f.current(v, f.values); err != nil && !isHidden(err) {
			return err
		}
	}
	if f.initial != nil {
		if defaults, err = f.initial(v, f.values); err != nil && !isHidden(err) {
			return err
		}
	}
	for i := range f.Controls {
		c := &f.Controls[i]
		if c.Was, c.Edits = stored[c.Name]; c.Edits {
			c.Value = c.Was
		} else {
			c.Value = cmp.Or(c.Value, defaults[c.Name])
		}
	}
	return nil
}

func (f *form) show(v *visit, status int) (err error) {
	f.Title, f.Warning, f.User = f.say(v, f.title), f.say(v, f.warning), v.Me.Principal
	if f.ownWarning != "" && f.values["principal"] == v.Me.Principal {
		f.Warning = strings.TrimSpace(f.ownWarning + " " + f.Warning)
	}
	if f.Button = cmp.Or(f.button, "Save"); f.Request {
		f.Button = "Request"
		if err := f.describeReason(v); err != nil {
			return err
		}
	}
	if f.detour != nil {
		f.Detour = f.detour(v, f.values)
	}
	if f.Detour == nil && f.lacksRecentLogin(v) {
		f.Detour = f.askForRecentLogin(v)
	}
	if f.facts != nil {
		f.Facts, err = f.facts(v, f.values)
		isRefused := status != http.StatusOK // such a form comes back, even if it is outdated
		if err != nil && !isHidden(err) || isOutdated(err) && !isRefused {
			return err
		}
	}
	for i, in := range f.inputs {
		if err := in.complete(v, f.values, &f.Controls[i]); err != nil && !isHidden(err) && !isInvalid(err) {
			return err
		}
	}
	return v.showWithStatus(status, "form", f.Title, "", f)
}

// complete fills in the parts of a control that need API calls, such as suggestions and options.
func (in input) complete(v *visit, vs values, c *control) (err error) {
	if in.suggest != nil {
		c.Suggestions, err = in.suggest(v)
	}
	if err == nil && in.options != nil {
		c.Options, err = in.options(v, vs)
	}
	if err == nil && in.kind != nil && in.kind.adjust != nil && !in.fixed {
		err = in.kind.adjust(v, vs, c)
	}
	return err
}

// describeReason applies the site's policy to the control for the reason.
func (f *form) describeReason(v *visit) error {
	policy, err := v.requestPolicy()
	call, _ := api.Find(f.call)
	forAllocation := slices.Contains(policy.GetAllocationCommands(), call.Command)
	f.Reason.Required = policy.GetRequireReason() == "always" || policy.GetRequireReason() == "allocations" && forAllocation
	if forAllocation || f.Reason.Required {
		f.Reason.Help = policy.GetReasonHelp()
	}
	return err
}
