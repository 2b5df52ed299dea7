package worklimit_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// TestEverySettingIsAudited checks, for all domains, that nothing can be configured without its values
// in the audit log. It is in this package because the scenarios send every command.
func TestEverySettingIsAudited(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Run("tables", checkTablesAreDeclared)

	coverage := each(facts.Watchers(), func(watcher *facts.Watcher) *fieldCoverage { return newFieldCoverage(t, watcher) })
	for _, s := range scenarios {
		t.Run("changes in "+s.name, func(t *testing.T) { checkChangesAreRecorded(t, s.run, coverage) })
	}
	t.Run("changes of rare settings", func(t *testing.T) { checkChangesAreRecorded(t, rareSettings, coverage) })

	v := newWorld(t, kv.NewMemory()).machine.View(command.Caller{})
	defer v.Close()
	for _, c := range coverage {
		if c.try(v, c.watcher.Zero); len(c.missing) > 0 {
			t.Errorf("the facts of the table %s lack %s: describe each field in facts.go, or Omit it with a reason. "+
				"If it is described only in some records, make one in rareSettings", c.watcher.Table, slices.Sorted(maps.Keys(c.missing)))
		}
	}
}

// checkChangesAreRecorded runs a scenario, and wants changes in the audit log whenever the facts of the
// state have changed. It also passes all records to coverage.
func checkChangesAreRecorded(t *testing.T, scenario func(*world), coverage []*fieldCoverage) {
	w := newWorld(t, kv.NewMemory())
	w.skipExtreme = true
	var before map[string]bool
	w.applied = func(name string) {
		v := w.machine.View(command.Caller{})
		defer v.Close()
		after := make(map[string]bool)
		for _, c := range coverage {
			for record := range c.watcher.Records(v) {
				for _, object := range factsOf(c.watcher, v, record) {
					after[object] = true
				}
				c.try(v, record)
			}
		}
		changes := lastChanges(v)
		if before != nil && !maps.Equal(before, after) && len(changes) == 0 {
			t.Errorf("%s, or an expiry before it, changed %q to %q without changes in the audit log: call tx.RecordChanges where that happens",
				name, onlyIn(before, after), onlyIn(after, before))
		}
		for _, change := range changes {
			if change.Node.Path == path.Root && change.Node != tree.RefTo(v, path.Root) {
				t.Errorf("%s changed a %s of an unknown node: name the node in the command's note", name, change.Kind)
			}
		}
		before = after
	}
	scenario(w)
}

func checkTablesAreDeclared(t *testing.T) {
	declarations := make(map[string]int)
	for _, watcher := range facts.Watchers() {
		declarations[watcher.Table]++
	}
	for _, ignored := range facts.Ignored() {
		for _, table := range ignored.Names {
			declarations[table]++
		}
	}
	for _, domain := range fsm.Domains {
		for _, table := range domain.Schema.TableNames() {
			if n := declarations[table]; n != 1 {
				t.Errorf("the table %s is declared %d times in the facts.go of its package, want once: "+
					"with facts.Watch if people configure it, or else with facts.Ignore", table, n)
			}
		}
	}
}

// lastChanges returns the changes in the audit lines of the last log entry.
func lastChanges(v *command.ReadView) (all []audit.Change) {
	for l := range audit.Lines.From(v, command.ID{Index: v.Index}) {
		all = append(all, l.Changes...)
	}
	return all
}

func onlyIn(set, other map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(set)), func(s string) bool { return other[s] })
}

// factsOf returns what the audit log compares of a record.
func factsOf(watcher *facts.Watcher, r kv.Reader, record any) []string {
	var set facts.Set
	watcher.Describe(r, record, &set)
	return each(set.Objects, func(o *facts.Object) string { return fmt.Sprint(o.Node, o.Kind, o.Name, o.For, o.Fields) })
}

// fieldCoverage finds out which fields of a table's records are described, by changing one at a time.
type fieldCoverage struct {
	watcher *facts.Watcher
	leaves  []leaf
	// missing has the names of the fields that are not omitted, and have changed no description yet.
	missing map[string]bool
	// tried has the shapes of the records so far. Another record of the same shape would show nothing new.
	tried map[string]bool
}

func newFieldCoverage(t *testing.T, watcher *facts.Watcher) *fieldCoverage {
	c := &fieldCoverage{watcher: watcher, missing: make(map[string]bool), tried: make(map[string]bool)}
	c.leaves = leavesOf(reflect.TypeOf(watcher.Zero).Elem())
	for _, l := range c.leaves {
		c.missing[l.name] = true
	}
	for _, omitted := range watcher.Omitted {
		for _, name := range omitted.Names {
			count := len(c.missing)
			maps.DeleteFunc(c.missing, func(field string, _ bool) bool { return field == name || strings.HasPrefix(field, name+".") })
			if len(c.missing) == count {
				t.Errorf("the facts of the table %s omit %s, which is none of its fields", watcher.Table, name)
			}
		}
	}
	return c
}

func (c *fieldCoverage) try(r kv.Reader, record any) {
	if len(c.missing) == 0 {
		return
	}
	value := reflect.ValueOf(record).Elem()
	shape := shapeOf(value, c.leaves)
	if c.tried[shape] {
		return
	}
	c.tried[shape] = true
	// Some fields count only while another is set.
	variants := []reflect.Value{value}
	for _, l := range c.leaves {
		variants = append(variants, l.changed(value))
	}
	for _, variant := range variants {
		for _, l := range c.leaves {
			if c.missing[l.name] && (c.differ(r, l.present(variant), l.changed(variant)) || c.differ(r, l.present(variant), l.cleared(variant))) {
				delete(c.missing, l.name)
			}
		}
	}
}

func (c *fieldCoverage) differ(r kv.Reader, a, b reflect.Value) (differ bool) {
	defer func() { _ = recover() }() // a made-up record can be invalid, and then proves nothing
	return !slices.Equal(factsOf(c.watcher, r, a.Addr().Interface()), factsOf(c.watcher, r, b.Addr().Interface()))
}

// rareSettings makes the records that no other scenario has, and lets some of them end by themselves.
func rareSettings(w *world) {
	prepare(w, cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	prepare(w, cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{2}, RootKey: "root"})
	prepare(w, operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: "/user/rosa", ReadOnly: true, Under: []string{physics}})
	for _, department := range []string{"Physics", "Astronomy"} {
		prepare(w, operator, project.Change, &pb.ChangeProjectRequest{Path: physics, Fields: []*pb.ProjectField{{Name: "department", Value: department}}})
	}
	prepare(w, operator, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: physics, Member: "/user/rosa", Amount: "5", Asset: "USD"})
	prepare(w, operator, project.AddMember, &pb.AddMemberRequest{Project: physics, Principal: "/user/root", EndUnixNanos: w.now + calendar.Day})
	w.wait("", 2*calendar.Day)
	prepare(w, operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: physics, Amount: "10", Source: "/account/bank", Renew: "month", EndUnixNanos: w.now + 365*calendar.Day,
	})
	w.wait("", 32*calendar.Day)
}
