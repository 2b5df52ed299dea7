package console

import (
	"maps"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// fieldPrefix starts the input name of a project field, which is a piece of metadata such as the department.
const fieldPrefix = "field-"

// fieldDefinitions returns the fields that projects can have.
func (v *visit) fieldDefinitions() ([]*pb.ProjectFieldDefinition, error) {
	res, err := v.project.Fields(v.Context(), &pb.FieldsRequest{})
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
		} else if d.Name == "department" {
			in.kind = departmentKind
		}
		inputs = append(inputs, in)
	}
	return inputs, err
}

// fieldInputsWithStart is fieldInputs for an existing project, whose earlier months can be corrected.
func fieldInputsWithStart(v *visit) ([]input, error) {
	inputs, err := fieldInputs(v)
	// The input has the field's full name, so that a refusal of the field appears beside it.
	start := input{
		field: "start_unix_nanos", as: "start_unix_nanos", label: "Correct reports from", optional: true,
		help: "The fields that you change, such as the department, apply from this month on. To correct earlier reports and statements too, give a day of their first month.",
	}
	return append(inputs, start), err
}

// offerChoices adds the choices to a control as options. It also adds the current value if that value is not among the
// choices, so that saving the form does not clear it.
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

// currentDetails returns the texts and the fields of a project.
func currentDetails(v *visit, vs values) (values, error) {
	defined, err := v.fieldDefinitions()
	if err != nil {
		return nil, err
	}
	p, err := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: vs["project"]})
	if err != nil {
		return nil, err
	}
	stored := values{"title": p.Title, "description": p.Description}
	for _, d := range defined {
		stored[fieldPrefix+d.Name] = fieldOf(p, d.Name)
	}
	return stored, nil
}
