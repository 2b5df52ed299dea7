package source

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// exportManaged returns the roles and texts (such as an e-mail address) that identity sources manage for a
// principal, for export to an access file. It returns nil if no source manages the principal. Project memberships
// are left out, because an access file never changes them.
func exportManaged(v *command.ReadView, p path.Path) *pb.ExportedLink {
	var exported *pb.ExportedLink
	for _, l := range linksOf(v, tree.Find(v, p)) {
		s := speaksFor(v, l)
		if s == nil {
			continue
		}
		if exported == nil {
			exported = &pb.ExportedLink{Source: s.Name}
		}
		// If there are several sources, the export names the LDAP source.
		if s.Kind == LDAP {
			exported.Source = s.Name
			exported.Withdrawn = slices.DeleteFunc(s.listWithdrawn(v, l), func(target string) bool { return tree.IsProject(path.Path(target)) })
		}
		exported.Annotations = append(exported.Annotations, s.managedAnnotations(v, l, p)...)
	}
	return exported
}

// managedAnnotations returns the roles and texts that the link lists and that the principal still has.
func (s *Source) managedAnnotations(v *command.ReadView, l link, p path.Path) (managed []*pb.SourcedAnnotation) {
	for _, role := range identity.Applied(v, p) {
		if !role.Ended(v.Time) && lists(l.grants, tree.RefTo(v, role.Role)) {
			managed = append(managed, &pb.SourcedAnnotation{Tag: tagRole, Unique: role.Unique, Source: s.Name})
		}
	}
	texts := tree.Texts(v, p)
	for _, given := range l.texts {
		i := slices.IndexFunc(texts, func(t tree.Text) bool { return given == annotation{t.Tag, t.Text} })
		if i >= 0 {
			managed = append(managed, &pb.SourcedAnnotation{Tag: given.tag, Unique: texts[i].Unique, Source: s.Name})
		}
	}
	return managed
}
