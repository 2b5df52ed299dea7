package acl_test

import (
	"testing"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func contactNote(tag, text string, unique uint64) *pb.Annotation {
	return &pb.Annotation{Tag: tag, Unique: unique, Content: &pb.Annotation_Text{Text: text}}
}

func TestSecondContactIsRefused(t *testing.T) {
	t.Parallel()
	for _, tag := range []string{"email", "display-name"} {
		m := fsmtest.New(t)
		m.Upgrade()
		m.Leaf("/user/bo")
		wantInUse := func(want string) {
			t.Helper()
			m.View(func(v *command.ReadView) {
				if name, address := notify.ContactOf(v, "/user/bo", v.Time); name+address != want {
					t.Errorf("the %s in use is %q, want %q", tag, name+address, want)
				}
			})
		}
		must(t, m.Operator, annotated("/user/bo", contactNote(tag, "old", 0)))
		wantRefusal(t, m, m.Operator, fault.Conflict, "(unique 1), and a second one would not be used", annotated("/user/bo", contactNote(tag, "new", 0)))
		wantInUse("old")

		// A program can repeat itself, and a dump can have two.
		wantWarning(t, m.Operator, "", annotated("/user/bo", contactNote(tag, "old", 0)))
		wantWarning(t, m.Operator, "this "+tag+" annotation is not used, because /user/bo has one with a lower number",
			annotated("/user/bo", contactNote(tag, "other", 3)))

		must(t, m.Operator, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/user/bo", Annotation: contactNote(tag, "new", 1), IfVersion: 1}}})
		wantInUse("new")

		// Other nodes may have any number of them.
		m.Leaf("/data/set")
		must(t, m.Operator, annotated("/data/set", contactNote(tag, "one", 0)), annotated("/data/set", contactNote(tag, "two", 0)))
	}
}

func TestAddressCanStartWhenTheOldOneEnds(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Leaf("/user/bo")
	old, next := contactNote("email", "old", 0), contactNote("email", "next", 0)
	old.EndUnixNanos = m.Position().Time + int64(time.Hour)
	must(t, m.Operator, annotated("/user/bo", old))
	next.StartUnixNanos = old.EndUnixNanos - 1
	wantWarning(t, m.Operator, "this email annotation is not used until the present one expires", annotated("/user/bo", next))
	next.StartUnixNanos = old.EndUnixNanos
	wantWarning(t, m.Operator, "", annotated("/user/bo", next))
}

func TestAddressCanBeReplacedInOneRequest(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	m.Upgrade()
	m.Leaf("/user/bo")
	must(t, m.Operator, annotated("/user/bo", contactNote("email", "old", 0)))
	must(t, m.Operator, annotated("/user/bo", contactNote("email", "new", 0)), unannotate("/user/bo", "email", 1))
}

func TestFormat6AcceptsASecondAddress(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fsmtest.Must(m.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 6})
	m.Leaf("/user/bo")
	must(t, m.Operator, annotated("/user/bo", contactNote("email", "old", 0)))
	wantWarning(t, m.Operator, "", annotated("/user/bo", contactNote("email", "new", 0)))
}
