package console

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/person"
)

var (
	onPath    = input{field: "path", fixed: true}
	ofSubject = input{field: "to", fixed: true, kind: subjectKind}
)

func toPermissions(vs values) string { return address("/tree" + vs["path"]) }

var permissionActions = map[string]action{
	"grant-permission": {
		title: "Grant access to {path}", call: pb.Permission_Grant_FullMethodName, allowed: requires("Admin", "path"), button: "Grant",
		intro: "A grant applies to this path and everything below it. You can revoke it at any time.",
		inputs: []input{
			onPath,
			{
				field: "to", label: "To", kind: subjectKind, suggest: suggestGroups,
				help: "A user's name, the path of a role, a project or a workload, or “everyone”. Separate several with commas.",
			},
			{field: "operations", label: "Operations", help: "Every operation also requires View.", several: true, options: grantableOperations, kind: operationsKind},
			{field: "end_unix_nanos", label: "Last day", help: "In UTC. Without one, the grant lasts until you revoke it.", inclusive: true, optional: true},
			{field: "remove_end", label: "If this is already granted until a last day, make it permanent"},
		},
		detour: grantDetour, prepare: prepareGrant, overwrites: true,
		initial: func(*visit, values) (values, error) { return values{"operations": "View,Read"}, nil },
		done:    "Granted {operations} to {to}.", next: toPermissions,
	},
	"revoke-permission": {
		title: "Revoke a grant on {path}", call: pb.Permission_Revoke_FullMethodName, allowed: requires("Admin", "path"), button: "Revoke",
		inputs:  []input{onPath, ofSubject, {field: "operations", label: "Operations to revoke", several: true, options: storedOperations(false), kind: operationsKind}},
		warning: "The grant to {to} is revoked at once, for this path and everything below it.",
		done:    "Revoked {operations} from {to}.", next: toPermissions,
	},
	"deny-permission": {
		title: "Deny access to {path}", call: pb.Permission_Deny_FullMethodName, allowed: requires("Admin", "path"), button: "Deny",
		inputs: []input{
			onPath,
			{field: "to", label: "To", kind: subjectKind, help: "A user's name, or the path of a workload. Separate several with commas."},
			{field: "operations", label: "Operations", help: "Denying View hides the path, and denies every operation.", several: true, options: offeredOperations, kind: operationsKind},
		},
		warning: "A denial overrides every role, grant and share, on this path and below it. It lasts until you remove it.",
		done:    "Denied {operations} to {to}.", next: toPermissions,
	},
	"remove-denial": {
		title: "Remove a denial on {path}", call: pb.Permission_Deny_FullMethodName, allowed: requires("Admin", "path"), button: "Remove denial",
		inputs: []input{onPath, ofSubject, {field: "operations", label: "Operations to stop denying", several: true, options: storedOperations(true), kind: operationsKind}},
		prepare: func(_ *visit, m proto.Message) error {
			m.(*pb.DenyPermissionRequest).Remove = true
			return nil
		},
		warning: "Roles, grants and shares apply to {to} again at once.",
		done:    "Removed the denial of {operations} to {to}.", next: toPermissions,
	},
}

// grantDetour suggests what users often mean by a grant on a role or a drive.
func grantDetour(v *visit, vs values) *detour {
	return cmp.Or(roleDetour(v, vs["path"]), shareDetour(v, vs))
}

var operationsKind = &kind{say: func(_ *visit, _ values, text string) string { return strings.Join(splitNames(text), ", ") }}

// subjectKind is the subjects of a grant or a denial: users as in peopleKind, paths, or everyone.
var subjectKind = &kind{
	read: func(v *visit, _ values, typed string) (string, error) {
		people, others := splitSubjects(typed)
		paths, err := v.readPeople(people)
		return strings.Join(append(splitNames(paths), others...), ", "), err
	},
	adjust: func(v *visit, _ values, c *control) error {
		return v.suggestPeople(c, func(typed string) []string {
			people, _ := splitSubjects(typed)
			return people
		})
	},
	say: func(v *visit, _ values, text string) string {
		subjects := splitNames(text)
		v.lookUp(subjects)
		for i, subject := range subjects {
			subjects[i] = groupName(v.nameOf(subject))
		}
		return strings.Join(subjects, ", ")
	},
}

// splitSubjects separates the names that must be looked up from those that the API takes as they are.
func splitSubjects(typed string) (people, others []string) {
	for _, name := range splitNames(typed) {
		if name == everyone || person.IsPath(name) {
			others = append(others, name)
		} else {
			people = append(people, name)
		}
	}
	return people, others
}

func suggestGroups(v *visit) ([]string, error) {
	roles, err := suggestRoles(v)
	if err != nil && !isHidden(err) {
		return nil, err
	}
	projects, err := suggestNodes("/project", nil)(v)
	if isHidden(err) {
		err = nil
	}
	return slices.Concat([]string{everyone}, roles, projects), err
}

// offeredOperations returns the operations that a form offers: those shown on the permissions page of the form's path,
// and any that are already selected.
func offeredOperations(v *visit, vs values) ([]option, error) {
	node, err := v.acl.Describe(v.Context(), &pb.DescribeRequest{Path: vs["path"]})
	extra := append(splitNames(vs["operations"]), restrictedOperations(node)...)
	return optionsOf(operationsFor(vs["path"], extra)), err
}

// grantableOperations leaves out Audit on the root, which only a role can give.
func grantableOperations(v *visit, vs values) ([]option, error) {
	offered, err := offeredOperations(v, vs)
	return slices.DeleteFunc(offered, func(o option) bool { return vs["path"] == "/" && o.Value == "Audit" }), err
}

// storedOperations returns a function that offers the operations currently granted, or denied, to the form's subject on
// its path. Operations that are already selected stay on offer, because the user may not be allowed to list them.
func storedOperations(denied bool) func(*visit, values) ([]option, error) {
	return func(v *visit, vs values) ([]option, error) {
		res, err := v.permission.List(v.Context(), &pb.ListPermissionsRequest{Path: vs["path"], To: vs["to"], Inherited: true})
		var operations []string
		for _, e := range res.GetPermissions() {
			if e.Path == vs["path"] && e.Denied == denied {
				operations = append(operations, e.Operation)
			}
		}
		for _, chosen := range splitNames(vs["operations"]) {
			if !slices.Contains(operations, chosen) {
				operations = append(operations, chosen)
			}
		}
		return optionsOf(operations), err
	}
}

func optionsOf(texts []string) (options []option) {
	for _, text := range texts {
		options = append(options, option{text, text})
	}
	return options
}
