package acl

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

var describe = cli.Verb{
	Method:   pb.Acl_Describe_FullMethodName,
	Use:      "describe PATH",
	Short:    "Show the roles, clauses and annotations of a path, and what it inherits",
	Everyday: true,
	Long: `describe shows a path's current and future roles, access rules (clauses) and other annotations, and
the clauses that it inherits. The name after "#" identifies an annotation for acl rm.

A caller must meet every clause for an operation, by holding one role from each of its sets. Without
a clause, access is denied. Roles that you may not View are shown as "(hidden role)".`,
	Example: "  acquired acl describe /data/physics",
	Print:   printDescription,
	Hint:    cli.HintVisible,
}

func roleText(r *pb.RoleName) string {
	switch {
	case r.Redacted:
		return "(hidden role)"
	case r.Dangling:
		return r.Path + " (does not exist)"
	}
	return r.Path
}

// JoinRoles formats a list of roles.
func JoinRoles(roles []*pb.RoleName, separator string) string {
	return strings.Join(cli.Described(roles, roleText), separator)
}

// setsText says who a clause is met by.
func setsText(sets []*pb.RoleSet) string {
	if len(sets) == 0 {
		return "everyone"
	}
	return strings.Join(cli.Described(sets, func(set *pb.RoleSet) string {
		return cmp.Or(JoinRoles(set.Roles, " or "), "nobody")
	}), ", and ")
}

// annotationText is the annotation in a line.
func annotationText(a *pb.Annotation) string {
	if c := a.GetClause(); c != nil {
		text := c.Operation + ": " + setsText(c.Sets)
		if c.Local {
			text += " (here only)"
		}
		return text
	}
	if r := a.GetRole(); r != nil {
		return roleText(r)
	}
	return cli.OneLine(a.GetText())
}

// annotationTimes says from when to when the annotation holds, if not always.
func annotationTimes(a *pb.Annotation) string {
	var parts []string
	if a.StartUnixNanos != 0 {
		parts = append(parts, "from "+cli.FormatTime(a.StartUnixNanos))
	}
	if a.EndUnixNanos != 0 {
		parts = append(parts, "until "+cli.FormatTime(a.EndUnixNanos))
	}
	if a.GetClause().GetEndWidens() {
		parts = append(parts, "then more may be allowed")
	}
	return strings.Join(parts, ", ")
}

func printDescription(w io.Writer, answer proto.Message) {
	d := answer.(*pb.DescribeResponse)
	cli.Row(w, "path", d.Node.GetPath())
	cli.Row(w, "kind", d.Node.GetKind())
	if created := d.Node.GetCreated(); created != 0 { // the root always was
		cli.Row(w, "created", "at index "+cli.Number(created))
	}
	here := cli.Described(d.Annotations, func(a *pb.Annotation) *pb.InheritedAnnotation { return &pb.InheritedAnnotation{Annotation: a} })
	all := slices.Concat(here, d.Inherited)
	section(w, "roles", all, func(a *pb.Annotation) bool { return a.GetRole() != nil })
	section(w, "clauses", all, func(a *pb.Annotation) bool { return a.GetClause() != nil })
	section(w, "annotations", all, func(a *pb.Annotation) bool { return a.GetRole() == nil && a.GetClause() == nil })
}

// section prints the annotations of a sort; those that hang here have their
// name, others the place they are inherited from.
func section(w io.Writer, title string, all []*pb.InheritedAnnotation, is func(*pb.Annotation) bool) {
	first := true
	for _, a := range all {
		if !is(a.Annotation) {
			continue
		}
		if first {
			fmt.Fprintf(w, "\n%s\n", title)
			first = false
		}
		where := "#" + annotationName(a.Annotation.Tag, a.Annotation.Unique)
		if a.At != "" {
			where = "inherited from " + a.At
		}
		cells := []string{"  " + annotationText(a.Annotation), where}
		if times := annotationTimes(a.Annotation); times != "" {
			cells = append(cells, times)
		}
		cli.Row(w, cells...)
	}
}
