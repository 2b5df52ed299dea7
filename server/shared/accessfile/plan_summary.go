package accessfile

import (
	"fmt"

	"acquired/fsm/core/path"
)

// examples counts the occurrences of one kind of finding, and keeps the first occurrence to quote in a message.
type examples struct {
	count int
	at    path.Path
	what  string
}

func (e *examples) add(at path.Path, what string) {
	if e.count == 0 {
		e.at, e.what = at, what
	}
	e.count++
}

// more returns "" for one example, and otherwise how many others there are.
func (e *examples) more() string {
	if e.count == 1 {
		return ""
	}
	return fmt.Sprintf(", and %d more", e.count-1)
}

// summarize adds one warning or note for each kind of thing that a large file can have thousands of.
func (p *planner) summarize() {
	warn := func(e examples, format string) {
		if e.count > 0 {
			p.plan.Warnings = append(p.plan.Warnings, fmt.Sprintf(format, string(e.at)+" "+e.what+e.more()))
		}
	}
	warn(p.keptMarks, `default marks are kept (%s), because the file has no "default" field. Grants bypass these clauses, even edited ones: to prevent that, add "default: false"`)
	warn(p.removedMarks, "this removes default marks, so grants no longer bypass these clauses (%s)")
	warn(p.permissions.keptDenials, `denials are kept (%s), because the file may predate them: to remove them, add "denials: []" to a node`)
	warn(p.permissions.skippedDenials, "denials are left out, because their subjects do not exist yet (%s): load the file again with --merge once they do")
	warn(p.permissions.liftedDenials, "this removes denials that are not in the file (%s)")
	warn(p.permissions.revokedGrants, "this revokes grants that are not in the file (%s)")
	warn(p.unheldRoles, `a role has no effect outside /user and /workload (%s): give access with "acquired permission grant"`)

	if e := p.skippedForSource; e.count > 0 {
		p.note(e.at, "left out, because an identity source manages it: "+e.what+e.more())
	}
	if e := p.keptForSource; e.count > 0 {
		p.note(e.at, "kept, because an identity source manages it: "+e.what+e.more())
	}
}
