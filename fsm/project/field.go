package project

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// PutField adds a field to all projects, or changes or removes it.
	PutField = command.Since(4, command.Audited(command.Define(&Commands, "project.put_field", mayPutField, putField), notePutField))
	// Fields lists the fields that projects can have.
	Fields = command.DefineQuery(&Commands, "project.fields", command.Public, listFields)
)

const (
	maxSiteFields   = 16
	maxFieldChoices = 500
	maxFieldName    = 32
	maxFieldLabel   = 64
	maxFieldValue   = 255
)

// The ids of the built-in fields.
const (
	departmentField = iota + 1
	awardField
)

// fieldDefinition defines a field that projects can fill in, such as a department. Values refer to its id,
// which is never reused, so that a later field with the same name starts empty.
type fieldDefinition struct {
	id          uint64
	name, label string
	choices     []string
}

// fieldSet holds all field definitions in a single record.
type fieldSet struct {
	lastID uint64
	all    []fieldDefinition
}

func (s *fieldSet) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&s.lastID), &s.all, awardField+maxSiteFields, func(def *fieldDefinition, f kv.Fields) kv.Fields {
		return kv.List(f.Uint(&def.id).Text(&def.name, &def.label), &def.choices, maxFieldChoices, func(choice *string, f kv.Fields) kv.Fields { return f.Text(choice) })
	})
}

var fieldSets = kv.NewTable(&Schema, "project/field", (*fieldSet).fields, func(fieldSet) nodeKey { return 0 }, kv.Resident)

// definedFields returns the stored definitions, or the built-in ones if none were ever changed.
func definedFields(r kv.Reader) fieldSet {
	if set, ok := fieldSets.Get(r, 0); ok {
		return set
	}
	return fieldSet{awardField, []fieldDefinition{
		{id: departmentField, name: "department", label: "Department"},
		{id: awardField, name: "award", label: "Award number"},
	}}
}

func (s *fieldSet) indexOf(name string) int {
	return slices.IndexFunc(s.all, func(def fieldDefinition) bool { return def.name == name })
}

// withID returns a field's definition, or nil if it was removed.
func (s *fieldSet) withID(id uint64) *fieldDefinition {
	if i := slices.IndexFunc(s.all, func(def fieldDefinition) bool { return def.id == id }); i >= 0 {
		return &s.all[i]
	}
	return nil
}

func (s *fieldSet) errUnknown(name string) error {
	var names []string
	for _, def := range s.all {
		names = append(names, def.name)
	}
	return fault.NotFound.New("unknown project field %s: the fields are %s", fault.Quote(name), strings.Join(names, ", "))
}

func checkFieldName(name string) error {
	// Digits and the hyphen sort before 'a', so the comparison requires a letter first.
	if name == "" || len(name) > maxFieldName || name[0] < 'a' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return fault.Invalid.New("field %s: the name must be 1 to %d characters of a-z, 0-9 and -, and begin with a letter", fault.Quote(name), maxFieldName)
	}
	return nil
}

// checkFieldText rejects a text that does not fit on one line of a statement.
func checkFieldText(what, text string, maxBytes int) error {
	switch {
	case len(text) > maxBytes:
		return fault.Invalid.New("%s has %d bytes, and the limit is %d", what, len(text), maxBytes)
	case strings.ContainsFunc(text, unicode.IsControl) || strings.TrimSpace(text) != text:
		return fault.Invalid.New("%s, %s, must be one line without spaces at its ends", what, fault.Quote(text))
	}
	return nil
}

func mayPutField(r kv.Reader, req *pb.PutFieldRequest) ([]command.Need, error) {
	if err := cmp.Or(selector.CheckKey(kv.FormatOf(r), req.Name, checkFieldName), checkFieldText("the label", req.Label, maxFieldLabel)); err != nil {
		return nil, err
	}
	if req.Remove && (req.Label != "" || len(req.Choices) > 0) {
		return nil, fault.Invalid.New("field %s cannot be both changed and removed", req.Name)
	}
	if len(req.Choices) > maxFieldChoices {
		return nil, fault.Invalid.New("field %s has %d choices, and the limit is %d", req.Name, len(req.Choices), maxFieldChoices)
	}
	for i, choice := range req.Choices {
		if err := checkFieldText("a choice", choice, maxFieldValue); err != nil {
			return nil, err
		}
		if choice == "" || slices.Contains(req.Choices[:i], choice) {
			return nil, fault.Invalid.New("field %s: the choice %s is empty or repeated", req.Name, fault.Quote(choice))
		}
	}
	return []command.Need{{Operation: command.Admin, Path: tree.Projects}}, nil
}

func putField(tx *command.Tx, req *pb.PutFieldRequest) (*pb.PutFieldResponse, error) {
	set := definedFields(tx)
	set.all = slices.Clone(set.all) // readers share the stored slice
	i := set.indexOf(req.Name)
	switch {
	case req.Remove && i < 0:
		return nil, set.errUnknown(req.Name)
	case req.Remove && set.all[i].id <= awardField:
		return nil, fault.Conflict.New("field %s is built in, and cannot be removed", req.Name)
	case req.Remove:
		set.all = slices.Delete(set.all, i, i+1)
	case i >= 0:
		if command.MustRepeatSettings(tx.Format, req.Replace) {
			stored := &pb.PutFieldRequest{Choices: set.all[i].choices}
			if err := command.CheckNothingLeftOut("field "+req.Name, stored, req); err != nil {
				return nil, err
			}
		}
		set.all[i].label = cmp.Or(req.Label, set.all[i].label)
		set.all[i].choices = req.Choices
	case len(set.all) == awardField+maxSiteFields:
		return nil, fault.Exhausted.New("cannot add a project field: the limit of %d custom fields is reached", maxSiteFields)
	default:
		set.lastID++
		added := fieldDefinition{id: set.lastID, name: req.Name, label: cmp.Or(req.Label, req.Name), choices: req.Choices}
		set.all = append(set.all, added)
	}
	fieldSets.Put(tx.Tx, set)
	return &pb.PutFieldResponse{Index: tx.Index}, nil
}

func notePutField(req *pb.PutFieldRequest) *command.Note {
	if req.Remove {
		return newNote("remove the project field "+req.Name, string(tree.Projects))
	}
	return newNote("define the project field "+req.Name, string(tree.Projects))
}

func listFields(v *command.ReadView, _ *pb.FieldsRequest) (*pb.FieldsResponse, error) {
	res := &pb.FieldsResponse{}
	for _, def := range definedFields(v).all {
		res.Fields = append(res.Fields, &pb.ProjectFieldDefinition{Name: def.name, Label: def.label, Choices: slices.Clone(def.choices)})
	}
	return res, nil
}
