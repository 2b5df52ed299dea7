package funds

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A class selects a price only if the project and the plan spell it in exactly the same way. Otherwise the project pays
// the ordinary price, and nobody notices. This file refuses a second spelling, and lists those that are already stored.

// classSpellingFormat is the first format that refuses a second spelling of a class.
const classSpellingFormat = 11

// spellingWork limits a command's search through all plans and projects. A search that reaches it refuses nothing,
// because a large site could otherwise set no class at all.
const spellingWork = worklimit.Command / 2

// maxMismatches limits the list of mismatches.
const maxMismatches = 100

// plainClass returns a class in lower case and without separators. A separator between two digits is kept as a point,
// because "discount-2.5" is not "discount-25".
func plainClass(class string) string {
	isSeparator := func(r rune) bool { return strings.ContainsRune("-_.:/~", r) }
	isDigit := func(b byte) bool { return '0' <= b && b <= '9' }
	var plain []byte
	for word := range strings.FieldsFuncSeq(strings.ToLower(class), isSeparator) {
		if len(plain) > 0 && isDigit(plain[len(plain)-1]) && isDigit(word[0]) {
			plain = append(plain, '.')
		}
		plain = append(plain, word...)
	}
	return string(plain)
}

// classSet is a set of classes. The zero value is empty.
type classSet struct {
	// spellings has the classes by their plain form, in the order in which they were added.
	spellings map[string][]string
	members   map[string]bool
}

func (s *classSet) add(classes ...string) {
	if s.members == nil {
		s.spellings, s.members = make(map[string][]string), make(map[string]bool)
	}
	for _, class := range classes {
		if !s.members[class] {
			s.members[class] = true
			plain := plainClass(class)
			s.spellings[plain] = append(s.spellings[plain], class)
		}
	}
}

func (s *classSet) has(class string) bool { return s.members[class] }

// otherSpelling returns a member that differs from a class only in case or separators, or "".
func (s *classSet) otherSpelling(class string) string {
	for _, member := range s.spellings[plainClass(class)] {
		if member != class {
			return member
		}
	}
	return ""
}

// classesPricedIn returns the class of each price that has one.
func classesPricedIn(version *priceplan.Version) (classes []string) {
	for _, m := range version.Metrics {
		for _, price := range m.Prices {
			if price.Class != "" {
				classes = append(classes, price.Class)
			}
		}
	}
	return classes
}

// pricingVersion is a version of a plan, with the classes that it has prices for.
type pricingVersion struct {
	id       priceplan.ID
	resource path.Path
	classes  []string
	// isLast is set if the plan has no later version.
	isLast bool
}

// versionsFrom returns the versions that apply at a time or later, and have prices for classes. It leaves out the plans
// of removed resources, which stay in the table.
func versionsFrom(r kv.Reader, from int64) (versions []pricingVersion) {
	for version := range priceplan.Table.All(r) {
		if last := len(versions) - 1; last >= 0 && versions[last].isLast && isSamePlan(versions[last].id, version.ID) {
			versions[last].isLast = false
			if version.From <= from {
				versions = versions[:last]
			}
		}
		if classes := classesPricedIn(&version); len(classes) > 0 {
			versions = append(versions, pricingVersion{id: version.ID, classes: classes, isLast: true})
		}
	}
	if len(versions) == 0 {
		return nil
	}
	resources := make(map[uint64]path.Path)
	for n := range tree.Subtree(r, tree.Resources, "") {
		resources[n.NodeID] = n.Path
	}
	for i := range versions {
		versions[i].resource = resources[versions[i].id.Resource]
	}
	return slices.DeleteFunc(versions, func(version pricingVersion) bool { return version.resource == "" })
}

func isSamePlan(a, b priceplan.ID) bool { return a.Resource == b.Resource && a.Name == b.Name }

// classesFrom returns the classes of its own that a project has at a time or later.
func (c ProjectClasses) classesFrom(from int64) (classes []string) {
	periods := c.Effective()
	for i, period := range periods {
		hasEnded := i+1 < len(periods) && periods[i+1].From <= from
		if !hasEnded && period.Class != "" && !slices.Contains(classes, period.Class) {
			classes = append(classes, period.Class)
		}
	}
	return classes
}

// checkProjectClass refuses a class without a price that is another spelling of a class with one. It reports whether
// the class is known to have no price.
func checkProjectClass(tx *command.Tx, class string) (isUnpriced bool, err error) {
	if tx.Format < classSpellingFormat || class == "" || class == priceplan.StandardClass {
		return false, nil
	}
	var priced classSet
	finished := tx.Within(spellingWork, func() {
		for _, version := range versionsFrom(tx, tx.Time) {
			priced.add(version.classes...)
		}
	})
	if !finished || priced.has(class) {
		return false, nil
	}
	if other := priced.otherSpelling(class); other != "" {
		return false, fault.Invalid.New("no plan has a price for class %s, so the project would pay the ordinary prices: use the spelling %s, which has a price", class, other).
			With("field", "class").With("spelling", other)
	}
	return true, nil
}

// CheckPlanClasses is [CheckFirstPrices] within a command's budget of work.
func CheckPlanClasses(tx *command.Tx, next *priceplan.Version) (err error) {
	if hasClassesToCheck(tx, next) {
		tx.Within(spellingWork, func() { err = CheckFirstPrices(tx, next, tx.Time) })
	}
	return err
}

func hasClassesToCheck(r kv.Reader, next *priceplan.Version) bool {
	return kv.FormatOf(r) >= classSpellingFormat && len(classesPricedIn(next)) > 0
}

// CheckFirstPrices refuses a new version of a plan that has the first price for a class, if that class is in use with
// another spelling. A class that already has a price is accepted, so that a stored mismatch blocks no change of a price.
func CheckFirstPrices(r kv.Reader, next *priceplan.Version, now int64) error {
	if !hasClassesToCheck(r, next) {
		return nil
	}
	// staying leaves out the versions that next replaces, so that it can correct a spelling.
	var priced, staying classSet
	staying.add(classesPricedIn(next)...)
	for _, version := range versionsFrom(r, now) {
		priced.add(version.classes...)
		if !isSamePlan(version.id, next.ID) {
			staying.add(version.classes...)
		}
	}
	staying.add(priceplan.StandardClass)
	firstPriced := slices.DeleteFunc(classesPricedIn(next), priced.has)
	if len(firstPriced) == 0 {
		return nil
	}
	var ofProjects classSet
	for own := range ProjectClassTable.All(r) {
		ofProjects.add(own.classesFrom(now)...)
	}
	for _, class := range firstPriced {
		if other := ofProjects.otherSpelling(class); other != "" {
			return fault.Invalid.New("a project has the class %s, and would not pay the price for class %s: use that spelling, or first change the project's class", other, class).
				With("field", "class").With("spelling", other)
		}
		// If the projects agree on this spelling, it is the other plans that need a correction.
		if other := staying.otherSpelling(class); other != "" && !ofProjects.has(class) {
			return fault.Invalid.New("class %s differs from class %s only in case or separators: use one spelling", class, other).
				With("field", "class").With("spelling", other)
		}
	}
	return nil
}

// listMismatches returns the projects whose class a plan spells in another way.
func listMismatches(v *command.ReadView) (found []*pb.ClassMismatch) {
	mayRead := acl.MayOne(v, &v.Caller, v.Time, command.Read)
	mayView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	var classes []string
	projectsIn := make(map[string][]string)
	for own := range ProjectClassTable.All(v) {
		p := tree.ProjectWithID(v.View, own.Project)
		if p == "" || !mayRead(p) {
			continue
		}
		for _, class := range own.classesFrom(v.Time) {
			if projectsIn[class] == nil {
				classes = append(classes, class)
			}
			projectsIn[class] = append(projectsIn[class], string(p))
		}
	}
	for _, version := range versionsFrom(v, v.Time) {
		if !version.isLast || !mayView(version.resource) {
			continue
		}
		var priced classSet
		priced.add(version.classes...)
		for _, class := range classes {
			other := priced.otherSpelling(class)
			if other == "" || priced.has(class) {
				continue
			}
			for _, p := range projectsIn[class] {
				found = append(found, &pb.ClassMismatch{Project: p, Class: class, Resource: string(version.resource), Plan: version.id.Name, PricedClass: other})
				if len(found) == maxMismatches {
					return found
				}
			}
		}
	}
	return found
}
