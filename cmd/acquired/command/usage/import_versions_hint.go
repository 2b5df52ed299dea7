package usage

import (
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/accounting"
	"acquired/proto/fault"
)

// An undo takes back a whole import. This file explains why a changed version is refused, and offers an undo only if the
// file brings every row of that import again.

// versionAdvice decides what to advise about the imports that a file resembles.
type versionAdvice struct {
	*versions
	diff *comparison
}

// explainChangedVersion returns the refusal.
func (im *importer) explainChangedVersion(diff *comparison, found *versions) error {
	advice := &versionAdvice{versions: found, diff: diff}
	replaced, doubtful := slices.Concat(found.changed, found.revised), []*overlap(nil)
	if len(found.changed) > 0 && (found.hasOtherSeries || !advice.coversAll(replaced)) {
		replaced, doubtful = found.changed, found.revised
	}
	example := replaced[0].example
	refusal := fault.Conflict.New("nothing was imported: the file looks like a changed version of the import %s, and would charge changed rows twice, such as that of %s at %s",
		advice.describe(replaced), example.project, cli.FormatTime(example.end))
	if account := replaced[0].account; account != "" {
		refusal = fault.Conflict.New("nothing was imported: the file looks like a changed version of the import %s, which has rows of the same billing account, %s, that the file lacks, such as that of %s at %s",
			advice.describe(replaced), cli.Printable(account), example.project, cli.FormatTime(example.end))
	}

	var steps []string
	if advice.coversAll(replaced) {
		undo := cli.Described(replaced, func(o *overlap) string {
			return fmt.Sprintf("acquired usage imports undo %s %s --reason TEXT", im.resource, o.name)
		})
		steps = append(steps, "to replace the earlier rows, first run "+strings.Join(undo, " and "))
	} else {
		steps = append(steps, "an undo could remove usage that this file lacks: export the whole period and all projects again, or undo an import only if this file replaces all of it")
	}
	if len(doubtful) > 0 {
		steps = append(steps, "also undo "+advice.describe(doubtful)+" if this file replaces those rows too")
	}
	ifSeparate := "if it is other usage, add --separate"
	if replaced[0].account != "" {
		ifSeparate = "if it is another part of the same bill, add --separate"
	}
	if im.Format == "table" && im.Fields["instance"] == "" && !found.sharesRows {
		ifSeparate += ", or --map instance=COLUMN if a column names the instrument"
	}
	return cli.WithHint(refusal, "%s; %s", strings.Join(steps, "; "), ifSeparate)
}

// coversAll reports whether the file has a row of its own for each row of these imports.
func (a *versionAdvice) coversAll(overlaps []*overlap) bool {
	needed := make(map[slot]int)
	for _, o := range overlaps {
		earlier := a.diff.imports[o.name]
		if earlier == nil || uint64(o.shared+o.missing) < earlier.Counted || !a.isSameUsage(o) {
			return false
		}
		for at, rows := range o.missingAt {
			needed[at] += rows
			if needed[at] > a.diff.newAt[at] {
				return false
			}
		}
	}
	return true
}

// isSameUsage reports whether more than projects and times tie an import to the file. Another instrument's sheet can
// have the same ones.
func (a *versionAdvice) isSameUsage(o *overlap) bool {
	if o.shared > 0 || o.example.instance != accounting.DefaultInstance {
		return true
	}
	return !a.hasOtherSeries && (a.sharesRows || o.returned == o.missing)
}

// describe names imports so that a person can recognize them.
func (a *versionAdvice) describe(overlaps []*overlap) string {
	described := cli.Described(overlaps, func(o *overlap) string {
		earlier := a.diff.imports[o.name]
		if earlier == nil {
			return o.name
		}
		return fmt.Sprintf("%s (%s, %s, imported %s)",
			o.name, cli.OrDash(cli.Printable(earlier.File)), cli.Count(earlier.Counted, "row"), cli.FormatTime(earlier.StartedUnixNanos))
	})
	return strings.Join(described, " and ")
}
