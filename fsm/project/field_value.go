package project

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// fieldValues holds the fields that one project has filled in. nodeID is the project's id.
type fieldValues struct {
	nodeID uint64
	values []fieldValue
}

type fieldValue struct {
	field uint64
	text  string
}

func (v *fieldValues) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&v.nodeID), &v.values, awardField+maxSiteFields, func(value *fieldValue, f kv.Fields) kv.Fields {
		return f.Uint(&value.field).Text(&value.text)
	})
}

var valueTable = kv.NewTable(&Schema, "project/field_value", (*fieldValues).fields, func(v fieldValues) nodeKey { return nodeKey(v.nodeID) }, kv.Resident)

func (v *fieldValues) text(field uint64) string {
	for _, value := range v.values {
		if value.field == field {
			return value.text
		}
	}
	return ""
}

func checkValues(r kv.Reader, given []*pb.ProjectField) error {
	if len(given) > awardField+maxSiteFields {
		return fault.Invalid.New("too many fields: %d given, and the limit is %d per project", len(given), awardField+maxSiteFields)
	}
	for i, f := range given {
		if err := selector.CheckKey(kv.FormatOf(r), f.GetName(), checkFieldName); err != nil {
			return err
		}
		if err := checkFieldText("field "+f.Name, f.Value, maxFieldValue); err != nil {
			return err
		}
		if slices.ContainsFunc(given[:i], func(other *pb.ProjectField) bool { return other.Name == f.Name }) {
			return fault.Invalid.New("field %s is given twice", f.Name)
		}
	}
	return nil
}

// setValues sets or clears some fields of a project, and drops the values of removed fields.
func setValues(tx *command.Tx, p path.Path, fields []*pb.ProjectField) error {
	if len(fields) == 0 {
		return nil
	}
	set := definedFields(tx)
	nodeID := tree.Find(tx, p).NodeID
	before, _ := valueTable.Get(tx, nodeKey(nodeID))
	texts := make([]string, len(set.all))
	for i, def := range set.all {
		texts[i] = before.text(def.id)
	}
	for _, f := range fields {
		i := set.indexOf(f.Name)
		if i < 0 {
			return set.errUnknown(f.Name)
		}
		if f.Value == texts[i] { // an unchanged value is accepted even if it is not among the current choices
			continue
		}
		var err error
		if texts[i], err = set.all[i].matchChoice(f.Value); err != nil {
			return err
		}
	}
	after := fieldValues{nodeID: nodeID}
	for i, def := range set.all {
		if texts[i] != "" {
			after.values = append(after.values, fieldValue{def.id, texts[i]})
		}
	}
	after.store(tx)
	return nil
}

func (v *fieldValues) store(tx *command.Tx) {
	if len(v.values) == 0 {
		valueTable.Delete(tx.Tx, nodeKey(v.nodeID))
		return
	}
	valueTable.Put(tx.Tx, *v)
}

// matchChoice returns the choice that equals value, ignoring case. A field without choices accepts any value.
func (def *fieldDefinition) matchChoice(value string) (string, error) {
	if value == "" || len(def.choices) == 0 || slices.Contains(def.choices, value) {
		return value, nil
	}
	if i := slices.IndexFunc(def.choices, func(choice string) bool { return strings.EqualFold(choice, value) }); i >= 0 {
		return def.choices[i], nil
	}
	return "", fault.Invalid.New(`field %s cannot be %s: choose one of its %d values, such as %s (see "acquired project field list")`, def.name, fault.Quote(value), len(def.choices), fault.Quote(def.choices[0]))
}

// valuesIn returns a function that gives the project's own text of a field at the end of a month.
func valuesIn(r kv.Reader, nodeID uint64, month int64) func(field uint64) string {
	own, _ := valueTable.Get(r, nodeKey(nodeID))
	if month == today {
		return own.text
	}
	history, _ := historyTable.Get(r, nodeKey(nodeID))
	return func(field uint64) string { return history.textIn(month, field, own.text(field)) }
}

// DepartmentIn returns the department of a project at the end of a month. A project without one inherits its nearest
// ancestor's.
func DepartmentIn(r kv.Reader, ref tree.Ref, month int64) string {
	department := valuesIn(r, ref.NodeID, month)(departmentField)
	if department != "" || ref.Find(r) == nil || !tree.IsProject(ref.Path.Parent()) {
		return department
	}
	return DepartmentIn(r, tree.RefTo(r, ref.Path.Parent()), month)
}

// FieldsOf returns the fields of a project that have a value.
func FieldsOf(r kv.Reader, ref tree.Ref) []*pb.ProjectField { return fieldsIn(r, ref, today) }

// fieldsIn returns the fields of a project that had a value at the end of a month.
func fieldsIn(r kv.Reader, ref tree.Ref, month int64) (filled []*pb.ProjectField) {
	textOf := valuesIn(r, ref.NodeID, month)
	for _, def := range definedFields(r).all {
		text := textOf(def.id)
		if def.id == departmentField {
			text = cmp.Or(text, DepartmentIn(r, ref, month))
		}
		if text != "" {
			filled = append(filled, &pb.ProjectField{Name: def.name, Label: def.label, Value: text})
		}
	}
	return filled
}

// DetailsOf describes a project for a statement of the months from first to last. It returns nil if no field had a value.
func DetailsOf(r kv.Reader, ref tree.Ref, first, last int64) *pb.ProjectDetails {
	details := &pb.ProjectDetails{Project: string(ref.Path), Fields: fieldsIn(r, ref, last), Earlier: earlierFields(r, ref, first, last)}
	if len(details.Fields) == 0 && len(details.Earlier) == 0 {
		return nil
	}
	if p, ok := projects.Get(r, ref.Path); ok && ref.Find(r) != nil {
		details.Title = p.title
	}
	return details
}

// RetireFields must be called when a project is removed. If the project has usage on record (hasHistory), its
// fields are kept, including an inherited department. Otherwise they are deleted.
func RetireFields(tx *command.Tx, ref tree.Ref, hasHistory bool) {
	retireHistory(tx, ref, hasHistory)
	own, _ := valueTable.Get(tx, nodeKey(ref.NodeID))
	own.nodeID = ref.NodeID
	if department := DepartmentIn(tx, ref, today); department != own.text(departmentField) {
		own.values = append([]fieldValue{{departmentField, department}}, own.values...)
	}
	if !hasHistory {
		own.values = nil
	}
	if len(own.values) > 0 || valueTable.Ref(tx, nodeKey(ref.NodeID)) != nil {
		own.store(tx)
	}
}

// describeValues formats the fields that a request sets, for the audit log.
func describeValues(given []*pb.ProjectField) (text string) {
	for _, f := range given {
		text += ", " + f.GetName() + " " + fault.Quote(f.GetValue())
	}
	return text
}
