package project

import (
	"cmp"
	"math"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Reports and statements show the fields that a project had at the end of each month. valueTable has today's values, and
// this file keeps those that they have replaced. A value that has replaced none applies to all earlier months. A month
// is identified by its start.

// fieldHistoryFormat is the first format that keeps replaced values.
const fieldHistoryFormat = 11

// maxPastValues limits the replaced values of a project. Each field adds at most one a month.
const maxPastValues = 500

// today stands for a month that is after every change.
const today = math.MaxInt64

// fieldHistory holds the replaced values of one project. Those of each field are in the order of their months.
type fieldHistory struct {
	nodeID uint64
	values []pastValue
}

// pastValue is the text of a field in the months before until, back to the field's previous past value. It is empty if
// the project had no value of its own.
type pastValue struct {
	field uint64
	until int64
	text  string
}

func (h *fieldHistory) fields(f kv.Fields) kv.Fields {
	// A removed project also stores the departments that it has inherited.
	return kv.List(f.Uint(&h.nodeID), &h.values, 2*maxPastValues, func(value *pastValue, f kv.Fields) kv.Fields {
		return f.Uint(&value.field).Int(&value.until).Text(&value.text)
	})
}

var historyTable = kv.NewTable(&Schema, "project/field_history", (*fieldHistory).fields,
	func(h fieldHistory) nodeKey { return nodeKey(h.nodeID) }, 0).Since(fieldHistoryFormat)

// historyOf returns a copy of a project's history, which the caller may change.
func historyOf(r kv.Reader, nodeID uint64) fieldHistory {
	stored, _ := historyTable.Get(r, nodeKey(nodeID))
	return fieldHistory{nodeID, slices.Clone(stored.values)}
}

func (h *fieldHistory) store(tx *command.Tx) {
	if len(h.values) == 0 {
		historyTable.Delete(tx.Tx, nodeKey(h.nodeID))
		return
	}
	historyTable.Put(tx.Tx, *h)
}

// textIn returns the text of a field at the end of a month. current is today's text.
func (h *fieldHistory) textIn(month int64, field uint64, current string) string {
	for _, value := range h.values {
		if value.field == field && month < value.until {
			return value.text
		}
	}
	return current
}

func (h *fieldHistory) has(field uint64) bool {
	return slices.ContainsFunc(h.values, func(value pastValue) bool { return value.field == field })
}

// replace records that a field changes from current to next, from a month on. It reports whether the month before
// that has another text than next.
func (h *fieldHistory) replace(field uint64, current, next string, from int64) (differs bool) {
	before := h.textIn(from-1, field, current)
	h.values = slices.DeleteFunc(h.values, func(value pastValue) bool { return value.field == field && value.until >= from })
	if before == next || from == 0 { // no month is before January 1970
		return false
	}
	h.values = append(h.values, pastValue{field, from, before})
	return true
}

func monthBefore(month int64) int64 {
	previous, _ := calendar.Month(month - 1)
	return previous
}

// checkStart validates the start of a change, as far as that is possible without the time.
func checkStart(req *pb.ChangeProjectRequest) error {
	switch {
	case req.StartUnixNanos < 0:
		return fault.Invalid.New("the start must be after 1970").With("field", "start_unix_nanos")
	case req.StartUnixNanos != 0 && len(req.Fields) == 0:
		return fault.Invalid.New("a start applies only to fields, such as the department: change one, or leave out the start").With("field", "start_unix_nanos")
	}
	return nil
}

// changeValues sets some fields of an existing project, and keeps the values that they replace for the months before
// start, which is 0 for the default. It reports whether last month has thus kept a value by default.
func changeValues(tx *command.Tx, p path.Path, fields []*pb.ProjectField, start int64) (isPastKept bool, err error) {
	if tx.Format < fieldHistoryFormat || len(fields) == 0 {
		return false, setValues(tx, p, fields)
	}
	if _, nextMonth := calendar.Month(tx.Time); start >= nextMonth {
		return false, fault.Invalid.New("fields cannot change in a future month, such as at %s: change them when that month has begun", calendar.Format(start)).
			With("field", "start_unix_nanos")
	}
	from, _ := calendar.Month(cmp.Or(start, tx.Time))
	ref := tree.RefTo(tx, p)
	before, _ := valueTable.Get(tx, nodeKey(ref.NodeID))
	if err := setValues(tx, p, fields); err != nil {
		return false, err
	}
	after, _ := valueTable.Get(tx, nodeKey(ref.NodeID))
	set := definedFields(tx)
	history := historyOf(tx, ref.NodeID)
	history.values = slices.DeleteFunc(history.values, func(value pastValue) bool { return set.withID(value.field) == nil })
	for _, f := range fields {
		field := set.all[set.indexOf(f.Name)].id
		current, next := before.text(field), after.text(field)
		isFirst := current == "" && !history.has(field) && (field != departmentField || !hasInheritedDepartment(tx, ref))
		if start == 0 && (isFirst || current == next) {
			continue
		}
		if history.replace(field, current, next, from) && start == 0 {
			isPastKept = true
		}
	}
	if len(history.values) > maxPastValues {
		return false, fault.Exhausted.New("the fields of %s have reached the limit of %d earlier values: give a field a value with an earlier start, which replaces its later values",
			p, maxPastValues)
	}
	history.store(tx)
	return isPastKept, nil
}

// ownersOf returns a project and the ancestors from which it can inherit a department. A removed project has none.
func ownersOf(r kv.Reader, ref tree.Ref) []tree.Ref {
	owners := []tree.Ref{ref}
	if ref.Find(r) == nil {
		return owners
	}
	for p := ref.Path.Parent(); tree.IsProject(p); p = p.Parent() {
		owners = append(owners, tree.RefTo(r, p))
	}
	return owners
}

// hasInheritedDepartment reports whether an ancestor of a project has ever had a department. The project's own first
// department is then a change, because reports have already counted it for another.
func hasInheritedDepartment(r kv.Reader, ref tree.Ref) bool {
	return slices.ContainsFunc(ownersOf(r, ref)[1:], func(ancestor tree.Ref) bool {
		own, _ := valueTable.Get(r, nodeKey(ancestor.NodeID))
		history := historyOf(r, ancestor.NodeID)
		return own.text(departmentField) != "" || history.has(departmentField)
	})
}

// monthsOfChanges returns, in order, the months in which a field of a project or of an ancestor has changed.
func monthsOfChanges(r kv.Reader, ref tree.Ref) (months []int64) {
	for _, owner := range ownersOf(r, ref) {
		for _, value := range historyOf(r, owner.NodeID).values {
			months = append(months, value.until)
		}
	}
	slices.Sort(months)
	return slices.Compact(months)
}

// earlierFields returns the fields that a project had from the month first on, where they differ from those of the
// month last.
func earlierFields(r kv.Reader, ref tree.Ref, first, last int64) (earlier []*pb.EarlierFields) {
	for _, changed := range monthsOfChanges(r, ref) {
		if changed <= first || changed > last {
			continue
		}
		month := monthBefore(changed)
		fields := fieldsIn(r, ref, month)
		if !SameFields(fields, fieldsIn(r, ref, changed)) {
			earlier = append(earlier, &pb.EarlierFields{LastMonth: calendar.Format(month)[:len("2006-01")], Fields: fields})
		}
	}
	return earlier
}

// SameFields reports whether two lists have the same fields and values, in the same order.
func SameFields(a, b []*pb.ProjectField) bool {
	return slices.EqualFunc(a, b, func(x, y *pb.ProjectField) bool { return x.Name == y.Name && x.Value == y.Value })
}

// retireHistory is the part of RetireFields for past values. A removed project inherits nothing, so it stores the
// departments that it has inherited as its own.
func retireHistory(tx *command.Tx, ref tree.Ref, isKept bool) {
	if tx.Format < fieldHistoryFormat {
		return
	}
	if !isKept {
		historyTable.Delete(tx.Tx, nodeKey(ref.NodeID))
		return
	}
	var departments []pastValue
	for _, changed := range monthsOfChanges(tx, ref) {
		before := DepartmentIn(tx, ref, monthBefore(changed))
		if before != DepartmentIn(tx, ref, changed) {
			departments = append(departments, pastValue{departmentField, changed, before})
		}
	}
	history := historyOf(tx, ref.NodeID)
	history.values = slices.DeleteFunc(history.values, func(value pastValue) bool { return value.field == departmentField })
	history.values = append(history.values, departments[max(0, len(departments)-maxPastValues):]...)
	history.store(tx)
}
