package accessfile

import (
	"go.yaml.in/yaml/v3"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
)

func (p *parser) grants(v *yaml.Node, n *Node) error {
	defer n.sortPermissions()
	return p.list(v, "grants", func(item *yaml.Node) error { return p.permission(item, n, false) })
}

func (p *parser) denials(v *yaml.Node, n *Node) error {
	defer n.sortPermissions()
	n.Denials = []Denial{}
	return p.list(v, "denials", func(item *yaml.Node) error { return p.permission(item, n, true) })
}

// permission reads a grant or a denial, and adds one for each of its subjects and operations.
func (p *parser) permission(v *yaml.Node, n *Node, denied bool) error {
	var operations []command.Operation
	var subjects []path.Path
	var end int64
	what, key := "a grant", "allow"
	if denied {
		what, key = "a denial", "deny"
	}
	fields := []field{
		{key, func(v *yaml.Node) (err error) { operations, err = p.operations(v, key); return err }},
		{"to", func(v *yaml.Node) (err error) { subjects, err = p.subjects(v, denied); return err }},
	}
	if !denied {
		fields = append(fields, p.time("end", &end))
	}
	switch err := p.mapping(v, what, fields...); {
	case err != nil:
		return err
	case len(operations) == 0:
		return p.errorf(v, "%s needs %q, with one or more operations", what, key)
	case len(subjects) == 0:
		return p.errorf(v, `%s needs "to", with one or more subjects`, what)
	}
	for _, to := range subjects {
		for _, o := range operations {
			n.addPermission(permission{permissionKey{denied, to, o}, end})
		}
	}
	return nil
}

// subjects reads a list of subjects, or a single subject.
func (p *parser) subjects(v *yaml.Node, denied bool) (all []path.Path, err error) {
	read := func(item *yaml.Node) error {
		name, err := p.text(item, "a subject")
		if err != nil {
			return err
		}
		to, err := parseSubject(name, denied)
		if err != nil {
			return p.errorAt(item, err)
		}
		all = append(all, to)
		return nil
	}
	if v.Kind == yaml.SequenceNode {
		err = p.list(v, "to", read)
	} else {
		err = read(v)
	}
	return all, err
}
