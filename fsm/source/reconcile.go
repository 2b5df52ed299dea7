package source

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file reconciles one principal with its account at an identity source: its status, name, texts (e-mail
// address, display name and SSH keys), roles and memberships. The link is the stored record that ties the two
// together, and lists the texts and grants that the source gave.

const (
	maxID = 2048

	tagEmail       = "email"
	tagDisplayName = "display-name"
)

// Outcome is what Reconcile did for one account.
type Outcome struct {
	// Principal is empty if the account has none. Refusal then says why, unless it needs none.
	Principal path.Path
	Refusal   error
	// Changed reports whether the state changed.
	Changed                                      bool
	Created, Renamed, Disabled, Enabled, Updated bool
	// UnixNameRefusal says why the principal did not get the account's Unix name. It is not among Skipped.
	UnixNameRefusal error
	// FirstLogin reports that a directory's user has logged in with its password for the first time.
	FirstLogin bool
	// LostKey reports that an ssh key was removed and none was added.
	LostKey          bool
	Granted, Revoked []path.Path
	// Effects says what ended with each revoked membership. An element is nil if nothing did.
	Effects []*pb.MembershipEffects
	// Skipped describes the changes that were refused. The others were made.
	Skipped []string
	// KeptAccess is the first of Skipped that would have taken access away, or "".
	KeptAccess string
	// Actions describes the changes that were made.
	Actions []string
}

// Caller returns the identity under which the source makes changes, which is its workload. A source without a
// workload acts as an operator, under the path of its user directory, and makes no changes outside it.
func (s *Source) Caller(r kv.Reader) (command.Caller, error) {
	into, by := s.into.Find(r), s.by.Find(r)
	switch {
	case into == nil:
		return command.Caller{}, fault.Conflict.New("the directory of source %s was removed: configure the source again", s.Name)
	case s.by.Path == "":
		return command.Caller{Principal: into.Path, Operator: true}, nil
	case by == nil || identity.Disabled(r, by.Path):
		return command.Caller{}, fault.Conflict.New("the workload of source %s was removed or is disabled", s.Name)
	}
	return command.Caller{Principal: by.Path}, nil
}

// Reconcile makes an account's principal match what the source reports, as far as tx.Caller may. It
// is idempotent, so the server runs it on a trial transaction to see whether to propose it.
func (s *Source) Reconcile(tx *command.Tx, user *statev1.SourceUser) Outcome {
	return s.reconcile(tx, user, "")
}

func (s *Source) reconcile(tx *command.Tx, user *statev1.SourceUser, invitation string) Outcome {
	r := &reconciler{tx: tx, source: s, user: user, invitation: invitation}
	before := tx.Changes()
	defer tx.SetCause(tx.SetCause(&kv.Cause{By: tx.Caller.Principal, Source: s.Name}))
	if r.Refusal = checkID(user.GetId()); r.Refusal != nil {
		return r.Outcome
	}
	stored, linked := r.identify()
	if r.Principal == "" {
		return r.Outcome
	}
	isGuest := s.isGuest(tx, r.Principal)
	if isGuest {
		defer actForGuest(tx)()
	}
	r.endIdleness()
	if s.Kind == LDAP {
		r.setDisabled(user.Locked || user.Gone)
	}
	if !user.Gone {
		r.rename()
		r.setUnixName()
		r.setTexts()
		if !isGuest { // mappings are for the source's own users
			r.setGrants()
		}
	}
	r.link.source = s.Name
	if !linked || stored.source != s.Name || stored.disabledAt != r.link.disabledAt || stored.unverifiedEmail != r.link.unverifiedEmail ||
		!slices.Equal(stored.grants, r.link.grants) || !slices.Equal(stored.texts, r.link.texts) {
		links.Put(tx.Tx, r.link)
	}
	r.Changed = tx.Changes() != before
	return r.Outcome
}

func checkID(id string) error {
	if id == "" || len(id) > maxID || strings.ContainsFunc(id, func(r rune) bool { return r < ' ' }) {
		return fault.Invalid.New("the account's identifier must be 1 to %d bytes without control characters", maxID)
	}
	return nil
}

// reconciler holds the state of one call of Reconcile.
type reconciler struct {
	Outcome
	tx     *command.Tx
	source *Source
	user   *statev1.SourceUser
	link   link
	// invitation is the id of the project invitation that the login came with, or "".
	invitation string
}

// perform runs a command with the caller's permissions, and undoes its changes if it fails.
func perform[Req, Res proto.Message](tx *command.Tx, c command.Command[Req, Res], req Req) error {
	return tx.Step(func() error {
		_, err := acl.Perform(tx, c.Definition, req)
		return err
	})
}

func change(tx *command.Tx, one *pb.Change) error {
	return perform(tx, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{one}})
}

// did records the result of an action, and reports whether it succeeded.
func (r *reconciler) did(action string, err error) bool {
	if err != nil {
		r.Skipped = append(r.Skipped, "cannot "+action+": "+fault.AtFormat(err, r.tx.Format).Error())
	} else {
		r.Actions = append(r.Actions, action)
	}
	return err == nil
}

// withdrew is like did, for an action that takes access away. It also records the first failure in KeptAccess.
func (r *reconciler) withdrew(action string, err error) bool {
	if !r.did(action, err) && r.KeptAccess == "" {
		r.KeptAccess = r.Skipped[len(r.Skipped)-1]
	}
	return err == nil
}

func (r *reconciler) pathOf(name string) (path.Path, error) {
	into := r.source.into.Current(r.tx)
	p, err := path.Parse(string(into) + "/" + name)
	if err != nil || p.Base() != name {
		return "", fault.Invalid.New("the user name %s must be 1 to %d characters of A-Z, a-z, 0-9 and -._~@+", fault.Quote(name), path.MaxSegment)
	}
	return p, nil
}

func (r *reconciler) contact(otherwise string) string { return cmp.Or(r.source.contact, otherwise) }

// disable disables a principal in the name of the source.
func (s *Source) disable(tx *command.Tx, p path.Path, reason string) error {
	err := perform(tx, identity.Disable, &pb.DisableRequest{Principal: string(p)})
	if err == nil {
		identity.ExplainDisabling(tx, p, "", s.Name, reason)
	}
	return err
}

// setDisabled disables or enables the principal to match its LDAP entry. It never enables a principal that an admin
// disabled.
func (r *reconciler) setDisabled(want bool) {
	tx, p := r.tx, r.Principal
	disabled := identity.Disabled(tx, p)
	// The source is responsible for the disabling only if the time matches the one in its link.
	if !disabled || identity.DisabledAt(tx, p) != r.link.disabledAt {
		r.link.disabledAt = 0
	}
	switch {
	case want && !disabled:
		reason := "locked in the directory"
		if r.user.Gone {
			reason = "no longer in the directory"
		} else if r.user.Expired {
			reason = "expired in the directory"
		}
		if r.Disabled = r.withdrew("disable ("+reason+")", r.source.disable(tx, p, reason)); r.Disabled {
			r.link.disabledAt = identity.DisabledAt(tx, p)
		}
	case !want && r.link.disabledAt != 0:
		if r.Enabled = r.did("enable", perform(tx, identity.Enable, &pb.EnableRequest{Principal: string(p)})); r.Enabled {
			r.link.disabledAt = 0
		}
	}
}

// rename gives the principal the current name of its LDAP entry. A name from an OpenID or SAML provider is used
// only at creation, because users can often choose those names.
func (r *reconciler) rename() {
	from := r.Principal
	if r.source.Kind != LDAP || from.Base() == r.user.Name {
		return
	}
	to, err := r.pathOf(r.user.Name)
	if err == nil {
		err = change(r.tx, &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(from), Name: r.user.Name}}})
	}
	if r.Renamed = r.did("rename "+from.Base()+" to "+r.user.Name, err); r.Renamed {
		r.Principal = to
	}
}

// setTexts synchronizes the principal's e-mail address, display name and SSH keys. It removes only texts that the
// source gave, and does not replace an address or name that somebody else has set.
func (r *reconciler) setTexts() {
	tx, p := r.tx, r.Principal
	want := []annotation{{tagEmail, r.user.Email}, {tagDisplayName, r.user.DisplayName}}
	for _, key := range r.user.SshKeys {
		want = append(want, annotation{tree.TagSSHKey, key})
	}
	var kept []annotation
	for _, given := range r.link.texts {
		texts := tree.Texts(tx, p)
		i := slices.IndexFunc(texts, func(t tree.Text) bool { return given == annotation{t.Tag, t.Text} })
		switch {
		case i < 0: // somebody else removed or changed it
		case !slices.Contains(want, given) && r.removeText(given.tag, texts[i].Unique):
			r.Updated, r.LostKey = true, r.LostKey || given.tag == tree.TagSSHKey
		default:
			kept = append(kept, given)
		}
	}
	for _, one := range want {
		// A principal has many keys, but one address and one name.
		present := func(t tree.Text) bool {
			return t.Tag == one.tag && !t.Ended(tx.Time) && (t.Text == one.text || t.Tag != tree.TagSSHKey)
		}
		if one.text == "" || slices.ContainsFunc(tree.Texts(tx, p), present) {
			continue
		}
		if r.did("set "+one.tag, r.annotate(&pb.Annotation{Tag: one.tag, Content: &pb.Annotation_Text{Text: one.text}})) {
			// Adding an SSH key clears LostKey.
			r.Updated, r.LostKey, kept = true, r.LostKey && one.tag != tree.TagSSHKey, append(kept, one)
		}
	}
	r.link.texts = kept
	if slices.Contains(kept, annotation{tagEmail, r.user.Email}) {
		r.link.unverifiedEmail = r.user.UnverifiedEmail
	}
}

func (r *reconciler) removeText(tag string, unique uint64) bool {
	if tag == tree.TagSSHKey {
		return r.withdrew("remove "+tag, r.unannotate(tag, unique))
	}
	return r.did("remove "+tag, r.unannotate(tag, unique))
}

func (r *reconciler) annotate(a *pb.Annotation) error {
	return change(r.tx, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: string(r.Principal), Annotation: a}}})
}

func (r *reconciler) unannotate(tag string, unique uint64) error {
	return change(r.tx, &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: string(r.Principal), Tag: tag, Unique: unique}}})
}

const tagRole = "applied-role"

// applied returns the principal's role, or its membership of a project, if it has that.
func (r *reconciler) applied(target path.Path) *identity.AppliedRole {
	if tree.IsProject(target) {
		target = tree.ProjectRoles + target[len(tree.Projects):] + "/" + tree.MemberRole
	}
	for _, role := range identity.Applied(r.tx, r.Principal) {
		if role.Role == target && !role.Ended(r.tx.Time) {
			return &role
		}
	}
	return nil
}

func (r *reconciler) grant(target path.Path) bool {
	name := string(target)
	if tree.IsProject(target) {
		// Without Quiet, the first sync would mail the whole university.
		return r.did("join "+name, perform(r.tx, project.AddMember, &pb.AddMemberRequest{Project: name, Principal: string(r.Principal), Quiet: true}))
	}
	return r.did("grant "+name, r.annotate(&pb.Annotation{Tag: tagRole, Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: name}}}))
}

func (r *reconciler) revoke(target path.Path) bool {
	name := string(target)
	if !tree.IsProject(target) {
		return r.withdrew("revoke "+name, r.unannotate(tagRole, r.applied(target).Unique))
	}
	err := r.tx.Step(func() error {
		res, err := acl.Perform(r.tx, project.RemoveMember.Definition, &pb.RemoveMemberRequest{Project: name, Principal: string(r.Principal)})
		if err == nil {
			r.Effects = append(r.Effects, res.(*pb.RemoveMemberResponse).Effects)
		}
		return err
	})
	if fault.KindOf(err) == fault.Conflict { // a manager cannot be removed; an admin chose that, so it is not KeptAccess
		return r.did("leave "+name, err)
	}
	return r.withdrew("leave "+name, err)
}

// auditChanges writes an audit line of its own for each user that a command changes.
func (s *Source) auditChanges(tx *command.Tx, o Outcome) {
	if len(o.Actions) == 0 {
		if tx.Configuring {
			audit.End(tx, nil) // a link can change without an action, and belongs in no other user's line
		}
		return
	}
	tx.Note(&command.Note{
		What: "source " + s.Name + ": update " + string(o.Principal), Details: strings.Join(o.Actions, "; "),
		Accounts: slices.Concat([]path.Path{o.Principal}, o.Granted, o.Revoked),
	})
	audit.End(tx, nil)
}

func updateUsers(tx *command.Tx, req *statev1.UpdateSourceUsersRequest) (*statev1.SourceResponse, error) {
	s, err := findVersion(tx, req.Source, req.Version)
	if err != nil {
		return nil, err
	}
	defer func(cluster command.Caller) { tx.Caller = cluster }(tx.Caller)
	if tx.Caller, err = s.Caller(tx); err != nil {
		return nil, err
	}
	for _, group := range req.Groups {
		s.PinGroup(tx, group)
	}
	for _, user := range req.Users {
		s.auditChanges(tx, s.Reconcile(tx, user))
	}
	for _, principal := range req.Idle {
		s.auditChanges(tx, s.DisableIfIdle(tx, path.Path(principal)))
	}
	return &statev1.SourceResponse{}, nil
}
