package console

import (
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
)

var (
	ofPrincipal = input{field: "principal", fixed: true, kind: personKind}
	toUser      = toPage("principal", "/user")
	toKeys      = to("/me/keys")
	// Project roles are granted by membership.
	suggestRoles = suggestNodes("/role", func(role string) bool { return strings.HasPrefix(role+"/", "/role/in/") })
)

var userActions = map[string]action{
	"create-user": {
		title: "New user", call: pb.Acl_Change_FullMethodName, allowed: requiresOnParent("Write", "principal", "/user"),
		inputs: []input{
			{field: "changes.0.create.path", as: "principal", label: "User name", under: "/user", creates: true},
			{as: "display_name", label: "Full name", optional: true},
			{as: "email", label: "E-mail address", optional: true},
			{field: "changes.1.annotate.annotation.role.path", as: "role", label: "Role", help: "Such as member.", under: "/role", optional: true, suggest: suggestRoles},
		},
		prepare: func(v *visit, m proto.Message) error {
			typedName := strings.TrimSpace(v.PostFormValue("principal"))
			if err := person.CheckNewLogin(v.Context(), pb.NewPeopleClient(v.Caller), typedName); err != nil {
				return err
			}
			if changes := m.(*pb.ChangeRequest).Changes; len(changes) > 1 {
				role := changes[1].GetAnnotate()
				role.Path, role.Annotation.Tag = changes[0].GetCreate().Path, roleTag
				return checkHoldsRoles(role.Path)
			}
			return nil
		},
		complete: addContact,
		done:     "Created {principal}.", next: toUser, answer: warnOfNewUser,
	},
	"grant-role": {
		title: "Grant a role to {principal}", call: pb.Acl_Change_FullMethodName, allowed: mayChangeRoles, prepare: prepareRoleGrant,
		inputs: []input{
			{field: "changes.0.annotate.path", as: "principal", fixed: true, kind: personKind},
			{field: "changes.0.annotate.annotation.role.path", as: "role", label: "Role", under: "/role", suggest: suggestRoles},
			roleLastDay,
		},
		answer: confirmRoleGrant, next: toUser,
	},
	"grant-this-role": grantThisRoleAction,
	"revoke-role": {
		title: "Revoke a role of {principal}", call: pb.Acl_Change_FullMethodName, allowed: mayChangeRoles, button: "Revoke role",
		inputs:  append([]input{{as: "role", fixed: true, optional: true}, {as: "back", fixed: true, optional: true}}, annotationInputs...),
		prepare: untagged(roleTag), facts: roleFacts, answer: warnOfKeptRole,
		warning:    "{principal} loses the permissions of this role at once.",
		ownWarning: "This is you. If this role is what lets you manage roles, you cannot undo this: only another administrator can.",
		done:       "Revoked the role.", next: toUserOrRole,
	},
	"set-contact": {
		title: "Contact details of {principal}", call: pb.Notify_SetContact_FullMethodName, current: contactValues, allowed: maySetContact,
		inputs: []input{
			ofPrincipal, {as: "back", fixed: true, optional: true},
			{field: "display_name", label: "Full name", optional: true},
			{field: "email", label: "E-mail address", help: "Unless you administer this user, a change of address needs approval.", optional: true},
		},
		done: "Saved the contact details.", next: toUserOrProfile, answer: warnOfSharedAddress,
	},
	"rename-user": {
		title: "Change the login of {principal}", call: pb.Acl_Change_FullMethodName, allowed: requiresOnParent("Write", "principal", "/user"), button: "Change login",
		intro: "The user keeps their roles, projects, password, keys and history, but must log in again and needs new certificates. Their Unix name stays.",
		inputs: []input{
			{field: "changes.0.move.path", as: "principal", fixed: true, kind: personKind},
			{field: "changes.0.move.name", as: "login", label: "New login"},
		},
		facts:      loginNameFact,
		ownWarning: "This is you: you will be logged out.",
		done:       "Changed the login to {login}.", answer: warnOfNamesakes, next: toRenamedUser,
	},
	"remove-user": {
		title: "Remove {principal}", call: pb.Acl_Change_FullMethodName, allowed: requiresOnParent("Write", "principal", "/user"), button: "Remove user",
		inputs: []input{{field: "changes.0.remove.path", as: "principal", fixed: true, kind: personKind}}, facts: loginNameFact, safer: "disable-user",
		warning: "This cannot be undone: {principal} loses all roles, memberships, keys and logins, and a new user with the same login gets none of them. " +
			"Their running and waiting jobs, shares, public links, invitations and open requests end too. " +
			"Remove a user who was created by mistake, and disable one who has left.",
		ownWarning: "This is you, and you will be logged out.",
		done:       "Removed the user {principal}.", next: to("/users/"),
	},
	"set-password": {
		title: "Set the password of {principal}", call: pb.Identity_SetPassword_FullMethodName,
		inputs: []input{ofPrincipal, {field: "password", label: "New password", help: "At least 15 characters. Sessions that used the old password end."}},
		done:   "Set the password.", next: toUser, detour: ownPasswordDetour, complete: refuseOwnPassword, needsRecentLogin: true,
	},
	"disable-user": {
		title: "Disable {principal}", call: pb.Identity_Disable_FullMethodName, allowed: requires("Admin", "principal"), button: "Disable user",
		inputs:     []input{ofPrincipal, {field: "reason", label: "Note for the audit log", help: "The user's administrators also see it on the user's page.", optional: true}},
		warning:    "All logins, keys and certificates of {principal} stop working at once. The user keeps their roles, projects and history, and can be enabled again.",
		ownWarning: "This is you, and you cannot undo it: only another administrator can enable you.",
		done:       "Disabled {principal}.", next: toUser, answer: warnOfDisabling,
	},
	"set-last-day": {
		title: "Last day of {principal}", call: pb.Identity_Disable_FullMethodName, allowed: requires("Admin", "principal"),
		inputs: []input{ofPrincipal, {
			field: "end_unix_nanos", label: "Last day", help: "The user is disabled after this day (UTC). Without one, the account does not end.",
			inclusive: true, optional: true,
		}},
		ownWarning: "This is you: after that day, only another administrator can enable you.",
		current:    currentLastDay, prepare: alwaysSendEnd,
		done: "Saved the last day of {principal}.", next: toUser,
	},
	"enable-user": {
		title: "Enable {principal}", call: pb.Identity_Enable_FullMethodName, allowed: requires("Admin", "principal"), button: "Enable user",
		inputs: []input{ofPrincipal}, facts: enableFacts,
		done: "Enabled {principal}.", next: toUser,
	},
	"create-access-key": {
		title: "New access key for {principal}", call: pb.Identity_CreateAccessKey_FullMethodName, button: "Create key", needsRecentLogin: true,
		inputs: []input{
			ofPrincipal,
			accessKeyName,
			{
				field: "under", label: "Limit to", optional: true, kind: keyLimitKind,
				help: "Projects or whole drives, separated by commas, such as climate or climate/results. Without any, the key reaches everything that its owner can.",
			},
			{field: "read_only", label: "Read-only", optional: true},
			accessKeyExpiry,
		},
		done: "Save the secret now: you cannot look it up later.", next: toKeys,
		secrets: func(_ *visit, m proto.Message) ([]field, error) {
			key := m.(*pb.CreateAccessKeyResponse)
			return []field{{"Key id", key.Id}, {"Secret", key.Secret}}, nil
		},
	},
	"create-service-key": {
		title: "New service key for {principal}", call: pb.Identity_CreateAccessKey_FullMethodName, button: "Create key", needsRecentLogin: true,
		inputs: []input{
			ofPrincipal,
			accessKeyName,
			{field: "resource", label: "Service", help: "The key works for this service and for nothing else.", under: "/resource", suggest: suggestNodes("/resource", nil)},
			{field: "project", label: "Project", help: "The only project that the key can charge. Without one, it can charge any of yours.", under: "/project", optional: true},
			accessKeyExpiry,
		},
		done: "Save the key now: you cannot look it up later.", next: toKeys,
		secrets: func(_ *visit, m proto.Message) ([]field, error) {
			key := m.(*pb.CreateAccessKeyResponse)
			return []field{{"API key", key.Id + ":" + key.Secret}}, nil
		},
	},
	"revoke-access-key": {
		title: "Revoke an access key", call: pb.Identity_RemoveAccessKey_FullMethodName, button: "Revoke key",
		inputs:  []input{ofPrincipal, {field: "id", fixed: true, kind: &kind{say: sayAccessKey}}},
		warning: "Programs that use the key {id} of {principal} stop working at once. This cannot be undone.",
		complete: func(v *visit, vs values, _ proto.Message) error {
			vs["key"] = sayAccessKey(v, vs, vs["id"]) // its name is gone afterwards
			return nil
		},
		answer: func(_ *visit, vs values, _ proto.Message) (string, []string) {
			return "Revoked the key " + vs["key"] + ".", nil
		},
		next: toKeys,
	},
	"add-ssh-key": {
		title: "Add an SSH key for {principal}", call: pb.Acl_Change_FullMethodName, allowed: mayChangeSSHKeys, prepare: prepareSSHKey, needsRecentLogin: true,
		inputs: []input{
			{field: "changes.0.annotate.path", as: "principal", fixed: true, kind: personKind},
			{field: "changes.0.annotate.annotation.text", as: "key", label: "Public key", help: "The line in a file such as ~/.ssh/id_ed25519.pub.", kind: publicKeyKind},
			{field: "changes.0.annotate.annotation.end_unix_nanos", as: "expires", label: "Last day", help: "In UTC. Without one, the key works until you remove it.", inclusive: true, optional: true},
		},
		done: "Added the SSH key.", next: toKeys,
	},
	"remove-ssh-key": {
		title: "Remove an SSH key", call: pb.Acl_Change_FullMethodName, allowed: mayChangeSSHKeys, button: "Remove key",
		inputs: annotationInputs, prepare: untagged(sshKeyTag),
		warning: "{principal} can no longer log in with SSH key {number}.",
		done:    "Removed the SSH key.", next: toKeys,
	},
}

var accessKeyName = input{field: "name", label: "Name", help: "What the key is for, such as laptop or microscope 2.", optional: true}

var accessKeyExpiry = input{
	field: "expires_unix_nanos", label: "Last day", help: "In UTC. Without one, the key works until you revoke it.", inclusive: true, optional: true,
}

const roleTag, sshKeyTag = "applied-role", "ssh-pubkey"

// publicKeyKind refuses a private key, and does not send it back to the browser.
var publicKeyKind = &kind{
	read: func(_ *visit, _ values, typed string) (string, error) {
		if isPrivateKey(typed) {
			return "", fault.Invalid.New("this is your private key, which must stay secret, and it was not saved: paste the line in the .pub file beside it")
		}
		return typed, nil
	},
	adjust: func(_ *visit, _ values, c *control) error {
		if isPrivateKey(c.Value) {
			c.Value = ""
		}
		return nil
	},
}

// isPrivateKey recognizes the files of OpenSSH, OpenSSL and PuTTY. It does not parse them, because a field of one line
// has dropped their line breaks.
func isPrivateKey(text string) bool {
	return strings.Contains(text, "PRIVATE KEY--") || strings.Contains(text, "PuTTY-User-Key-File-")
}

// sayAccessKey returns the name and the id of a key, or only the id.
func sayAccessKey(v *visit, vs values, id string) string {
	res, _ := v.identity.AccessKeys(v.Context(), &pb.AccessKeysRequest{Principal: vs["principal"]}) // the id will do
	for _, key := range res.GetKeys() {
		if key.Id == id && key.Name != "" {
			return "“" + key.Name + "” (" + id + ")"
		}
	}
	return id
}

func prepareSSHKey(_ *visit, m proto.Message) error {
	key := m.(*pb.ChangeRequest).Changes[0].GetAnnotate().Annotation
	key.Tag = sshKeyTag
	return checkNotPast(key.EndUnixNanos, "expires")
}

// checkNotPast refuses the end of an annotation that would never be in force. The API accepts it, so that old files can
// still be loaded.
func checkNotPast(end int64, input string) error {
	if end != 0 && end <= time.Now().UnixNano() {
		return fault.Invalid.New("this date is in the past").With("field", input)
	}
	return nil
}

// toUserOrRole leads back to the page from which a role is revoked.
func toUserOrRole(vs values) string {
	if vs["back"] == "role" {
		return toRole(vs)
	}
	return toUser(vs)
}

// toUserOrProfile leads back to the page from which contact details are edited.
func toUserOrProfile(vs values) string {
	if vs["back"] == "profile" {
		return "/me"
	}
	return toUser(vs)
}

// maySetContact also allows users to change their own name.
func maySetContact(v *visit, vs values) (bool, error) {
	if vs["principal"] == v.Me.Principal && !v.edited("email") {
		return true, nil
	}
	return v.can("Admin", vs["principal"])
}

// renamedPath returns the user's path with the new login, or the present one while none is entered.
func renamedPath(vs values) string {
	if vs["login"] == "" {
		return vs["principal"]
	}
	return path.Dir(vs["principal"]) + "/" + vs["login"]
}

func toRenamedUser(vs values) string { return pageOf(renamedPath(vs)) }

func warnOfNamesakes(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	return "", unlessEmpty(person.NamesakeWarning(v.Context(), pb.NewPeopleClient(v.Caller), renamedPath(vs)))
}

// addContact adds the name and the address of a new user to the change that creates the user.
func addContact(_ *visit, vs values, m proto.Message) error {
	req := m.(*pb.ChangeRequest)
	for _, contact := range []struct {
		input, tag string
		check      func(string) error
	}{{"display_name", "display-name", notify.CheckDisplayName}, {"email", "email", notify.CheckEmail}} {
		text := vs[contact.input]
		if text == "" {
			continue
		}
		if err := contact.check(text); err != nil {
			return aboutInput(err, contact.input)
		}
		annotation := &pb.Annotation{Tag: contact.tag, Content: &pb.Annotation_Text{Text: text}}
		annotate := &pb.Annotate{Path: req.Changes[0].GetCreate().Path, Annotation: annotation}
		req.Changes = append(req.Changes, &pb.Change{Change: &pb.Change_Annotate{Annotate: annotate}})
	}
	return nil
}

// keyLimitKind is the projects and drives that an access key is limited to.
var keyLimitKind = &kind{read: func(v *visit, _ values, typed string) (string, error) {
	var paths []string
	for _, name := range splitNames(typed) {
		path, err := v.findProjectOrDrive(name)
		if err != nil {
			return "", err
		}
		paths = append(paths, path)
	}
	return strings.Join(paths, ", "), nil
}}

// findProjectOrDrive returns the path that a short name stands for. It leaves a path for the API to judge.
func (v *visit) findProjectOrDrive(name string) (string, error) {
	if person.IsPath(name) {
		return name, nil
	}
	project, drive := "/project/"+name, "/drive/"+name
	isProject, err := v.canAny(need{"View", project})
	if err != nil {
		return "", err
	}
	_, err = v.drive.Describe(v.Context(), &pb.DrivePathRequest{Path: drive})
	isDrive := err == nil
	switch {
	case err != nil && !isHidden(err) && !isInvalid(err) && !errors.Is(err, fault.Conflict):
		return "", err
	case isProject && isDrive:
		return "", fault.Invalid.New("%s is both a project and a drive: enter %s or %s", fault.Quote(name), project, drive)
	case isProject:
		return project, nil
	case isDrive:
		return drive, nil
	}
	return "", fault.NotFound.New("no project or drive that you can see is named %s", fault.Quote(name))
}

// checkHoldsRoles refuses a path on which a role would have no effect. The API itself accepts such a role, so that old
// files can still be loaded.
func checkHoldsRoles(path string) error {
	if isAtOrBelow(path, "/user") || isAtOrBelow(path, "/workload") {
		return nil
	}
	return fault.Invalid.New("only users and workloads hold roles, and %s is neither: to give access, "+
		"choose Grant access on the page of a path", path)
}

// mayChangeRoles reports whether the user has Admin on the principal, or has ApplyRole on the principal through an
// explicit grant. ApplyRole that comes only from a role-based access rule (a clause) is not enough.
func mayChangeRoles(v *visit, vs values) (bool, error) {
	if administers, err := v.can("Admin", vs["principal"]); administers || err != nil {
		return administers, err
	}
	why, err := v.acl.Explain(v.Context(), &pb.ExplainRequest{Operation: "ApplyRole", Path: vs["principal"]})
	isGranted := slices.ContainsFunc(why.GetPermissions(), func(e *pb.PermissionEntry) bool { return e.Operation == "ApplyRole" })
	return why.GetAllowed() && isGranted, err
}

func mayChangeSSHKeys(v *visit, vs values) (bool, error) {
	if vs["principal"] == v.Me.Principal {
		return true, nil
	}
	return v.can("Admin", vs["principal"])
}

// annotationInputs identify the annotation that a form removes. Roles and SSH keys are stored as annotations on the
// principal's node, and an annotation's tag says which of the two it is.
var annotationInputs = []input{{field: "changes.0.unannotate.path", as: "principal", fixed: true, kind: personKind}, {field: "changes.0.unannotate.unique", as: "number", fixed: true}}

// untagged returns a function that sets the tag of the annotation that a request removes.
func untagged(tag string) func(*visit, proto.Message) error {
	return func(_ *visit, m proto.Message) error {
		m.(*pb.ChangeRequest).Changes[0].GetUnannotate().Tag = tag
		return nil
	}
}

// ownPasswordDetour leads to the profile page, whose form also asks for the current password.
func ownPasswordDetour(v *visit, vs values) *detour {
	if vs["principal"] != v.Me.Principal {
		return nil
	}
	return &detour{"This form is for the passwords of other users.", "Open your profile", "/me"}
}

func refuseOwnPassword(v *visit, vs values, _ proto.Message) error {
	if vs["principal"] != v.Me.Principal {
		return nil
	}
	return fault.Conflict.New("you can change yours only on your profile page")
}

// warnOfKeptRole says that the user still inherits a revoked role, or that an identity source will grant it again.
func warnOfKeptRole(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	node, _ := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: vs["principal"]}) // the role is revoked in any case
	for _, inherited := range node.GetInherited() {
		if role := inherited.Annotation.GetRole().GetPath(); role != "" && role == vs["role"] {
			warnings = append(warnings, "the user still holds "+role+", because "+inherited.At+" has it")
		}
	}
	for _, changed := range m.(*pb.ChangeResponse).Changed {
		if changed.GrantedBy != "" {
			warnings = append(warnings, "This role comes from a group in the directory "+changed.GrantedBy+
				", which grants it again at its next sync or login. To revoke it for good, have the user removed from that group.")
		}
	}
	return "", warnings
}

func warnOfSharedAddress(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	return "", unlessEmpty(person.AddressWarning(v.Context(), pb.NewPeopleClient(v.Caller), vs["principal"], vs["email"]))
}

func warnOfDisabling(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	warnings = unlessEmpty(person.ManagerWarning(v.Context(), v.project, vs["principal"]))
	return "", append(warnings, person.WarningsAfterDisabling(v.Context(), v.Caller, person.InBrowser, vs["principal"])...)
}

func roleFacts(v *visit, vs values) ([]field, error) {
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: vs["principal"]})
	for _, a := range node.GetAnnotations() {
		if a.Tag == roleTag && strconv.FormatUint(a.Unique, 10) == vs["number"] {
			return []field{{"Role", roleWords([]*pb.RoleName{a.GetRole()})}}, nil
		}
	}
	return nil, err
}

func currentLastDay(v *visit, vs values) (values, error) {
	p, err := v.identity.ShowPrincipal(v.Context(), &pb.ShowPrincipalRequest{Principal: vs["principal"]})
	if p.GetEndUnixNanos() == 0 {
		return values{"end": ""}, err
	}
	return values{"end": at(p.EndUnixNanos-1, time.DateOnly)}, nil
}

// alwaysSendEnd sets the end explicitly, to 0 if the date is empty. A DisableRequest without an end would disable the
// user at once.
func alwaysSendEnd(_ *visit, m proto.Message) error {
	req := m.(*pb.DisableRequest)
	req.EndUnixNanos = new(req.GetEndUnixNanos())
	return nil
}

// loginNameFact tells apart users who have the same full name.
func loginNameFact(_ *visit, vs values) ([]field, error) {
	return []field{{"Login", strings.TrimPrefix(vs["principal"], "/user/")}}, nil
}
