package web

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// fieldPrefix and the name of a project's field are the name of its input.
const fieldPrefix = "field-"

var fieldActions = map[string]action{
	"project-details": {
		title: "Edit the details of {project}", call: pb.Project_Change_FullMethodName, allowed: requires("Admin", "project"),
		inputs: []input{{field: "path", as: "project", fixed: true, kind: projectTitle}}, moreInputs: fieldInputs, current: currentFields,
		complete: func(v *visit, vs values, req proto.Message) error {
			change := req.(*pb.ChangeProjectRequest)
			if change.Fields = typedFields(v, vs); len(change.Fields) == 0 {
				return fault.Conflict.New("projects have no fields until an administrator has run acquired cluster upgrade")
			}
			return nil
		},
		done: "Saved the details of {project}.", next: toProject,
	},
}

var projectTitle = &kind{say: func(v *visit, _ values, project string) string { return v.titleOf(project) }}

// fieldDefinitions returns the fields that projects can have. An older format has none.
func (v *visit) fieldDefinitions() ([]*pb.ProjectFieldDefinition, error) {
	res, err := v.project.Fields(v.Context(), &pb.FieldsRequest{})
	if needsUpgrade(err) {
		return nil, nil
	}
	return res.GetFields(), err
}

// fieldInputs returns an input for each field of a project. typedFields reads them.
func fieldInputs(v *visit) (inputs []input, _ error) {
	defined, err := v.fieldDefinitions()
	for _, d := range defined {
		in := input{as: fieldPrefix + d.Name, label: d.Label, optional: true}
		if len(d.Choices) > 0 {
			in.kind = &kind{adjust: func(_ *visit, _ values, c *control) error {
				offerChoices(c, d.Choices)
				return nil
			}}
		}
		inputs = append(inputs, in)
	}
	return inputs, err
}

// offerChoices keeps a value that predates the choices, so that saving the form does not clear it.
func offerChoices(c *control, choices []string) {
	if c.Value != "" && !slices.Contains(choices, c.Value) {
		c.Options = append(c.Options, option{c.Value, c.Value})
	}
	for _, choice := range choices {
		c.Options = append(c.Options, option{choice, choice})
	}
}

// typedFields returns the fields that the user has filled in, changed or cleared.
func typedFields(v *visit, vs values) (fields []*pb.ProjectField) {
	for _, input := range slices.Sorted(maps.Keys(vs)) {
		name, isField := strings.CutPrefix(input, fieldPrefix)
		if isField && vs[input] != v.PostFormValue(wasPrefix+input) {
			fields = append(fields, &pb.ProjectField{Name: name, Value: vs[input]})
		}
	}
	return fields
}

func currentFields(v *visit, vs values) (values, error) {
	defined, err := v.fieldDefinitions()
	if err != nil {
		return nil, err
	}
	p, err := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: vs["project"]})
	if err != nil {
		return nil, err
	}
	stored := values{}
	for _, d := range defined {
		stored[fieldPrefix+d.Name] = fieldOf(p, d.Name)
	}
	return stored, nil
}
