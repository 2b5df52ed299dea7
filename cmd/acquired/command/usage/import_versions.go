package usage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/importer/accounting"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A row without an id is identified by its content, so a changed row would be charged again. Before anything is sent,
// this file compares the new rows with the earlier imports of their period. The file is a changed version of an import if
// it shares rows with it but lacks others, or if most rows that it lacks return with the same labels, times and quantities.
// The imports of a growing file are one series: if the file shares rows with one, the quantities of the others may differ.
// A FOCUS file is also a changed version of each import of its billing accounts whose rows it lacks: see import_accounts.go.

// contentID matches the id that package accounting derives from a row's cells.
var contentID = argtype.LazyRegexp(`^[0-9a-f]{32}-\d+$`)

// mayRepeatImport reports whether the file has to be compared. The schedulers' other formats always have job ids.
func (im *importer) mayRepeatImport() bool {
	return !im.separate && slices.Contains([]string{"focus", "htcondor", "table"}, im.Format)
}

// rereadable returns a function that reads the input from its start. Anything but a regular file is copied to a
// temporary one, which discard removes.
func rereadable(in io.Reader) (open func() io.Reader, discard func(), err error) {
	if file, ok := in.(*os.File); ok {
		info, statErr := file.Stat()
		start, seekErr := file.Seek(0, io.SeekCurrent)
		if statErr == nil && seekErr == nil && info.Mode().IsRegular() {
			return func() io.Reader { return io.NewSectionReader(file, start, info.Size()-start) }, func() {}, nil
		}
	}
	spool, err := os.CreateTemp("", "acquired-import-")
	if err != nil {
		return nil, nil, fmt.Errorf("cannot keep a copy of the input: %w", err)
	}
	discard = func() {
		_ = spool.Close() // it is only read again
		_ = os.Remove(spool.Name())
	}
	size, err := io.Copy(spool, in)
	if err != nil {
		discard()
		return nil, nil, err
	}
	return func() io.Reader { return io.NewSectionReader(spool, 0, size) }, discard, nil
}

// slot is what usually stays the same when a row changes.
type slot struct {
	project, instance, space, consumer string
	start, end                         int64
}

// subject is whose use of what a row reports.
type subject struct{ project, instance string }

func (s slot) subject() subject { return subject{s.project, s.instance} }

// charge is all that a row charges for. The quantities are in the form of joinQuantities.
type charge struct {
	slot
	quantities string
}

// earlierRow is a record that an earlier import has identified by its content.
type earlierRow struct {
	charge
	importName string
	isInFile   bool
}

// comparison has what a file and the earlier imports say about the same period.
type comparison struct {
	source string
	// first and last are when the file's first and last rows end.
	first, last int64
	// bill is empty unless the file has billing accounts.
	bill cloudBill
	// imports has the resource's imports by name.
	imports map[string]*pb.UsageImport
	// earlier has the rows by id.
	earlier map[string]*earlierRow
	// hasNewRows is set if the file has a row that is not among the earlier ones. newAt and newWithCharge count such
	// rows, and hasSubject is set for all rows. These maps only have keys for the earlier rows, so that their size does
	// not depend on the file.
	hasNewRows    bool
	newAt         map[slot]int
	newWithCharge map[charge]int
	hasSubject    map[subject]bool
	// beginsWithNewRow is set if a new row ends at first.
	beginsWithNewRow bool
}

func newComparison() *comparison {
	return &comparison{
		first: math.MaxInt64, earlier: map[string]*earlierRow{}, bill: newCloudBill(), imports: map[string]*pb.UsageImport{},
		newAt: map[slot]int{}, newWithCharge: map[charge]int{}, hasSubject: map[subject]bool{},
	}
}

// refuseChangedVersion returns an error if the file would charge rows of an earlier import again.
func (im *importer) refuseChangedVersion(ctx context.Context, c *client.Client, open func() io.Reader) error {
	diff := newComparison()
	im.forEachRow(open(), diff.addToPeriod)
	if diff.source == "" {
		return nil
	}
	if err := diff.readEarlierRows(ctx, c, im.resource); err != nil || len(diff.earlier) == 0 {
		return err
	}
	im.forEachRow(open(), func(l *accounting.Line) { diff.addRow(l.Record, im.plans) })
	if !diff.hasNewRows && len(diff.bill.accounts) == 0 {
		return nil
	}
	if err := diff.readImports(ctx, c, im.resource); err != nil {
		return err
	}
	found := diff.findVersions()
	if !found.wouldChargeTwice() {
		return nil
	}
	return im.explainChangedVersion(diff, found)
}

// addToPeriod extends what the file covers by a row.
func (diff *comparison) addToPeriod(l *accounting.Line) {
	r := l.Record
	diff.source = r.Source
	diff.first, diff.last = min(diff.first, r.EndUnixNanos), max(diff.last, r.EndUnixNanos)
	if l.BillingAccount != "" {
		diff.bill.add(l)
	}
}

func (diff *comparison) readImports(ctx context.Context, c *client.Client, resource string) error {
	for page, err := range client.Pages(ctx, c.Usage.Imports, &pb.UsageImportsRequest{Resource: resource, Limit: 1000}) {
		if errors.Is(err, fault.Denied) { // the caller may only try the file, with a dry run
			return nil
		}
		if err != nil {
			return err
		}
		for _, earlier := range page.Imports {
			diff.imports[earlier.Name] = earlier
		}
	}
	return nil
}

// forEachRow passes on the lines of a file that an import could count. It leaves all errors for the import to report.
func (im *importer) forEachRow(in io.Reader, handle func(*accounting.Line)) {
	quiet := im.Options
	quiet.Warn = func(string) {}
	_ = accounting.Read(in, quiet, func(l accounting.Line) error {
		if l.Err != nil || l.Record.EndUnixNanos < im.open {
			return nil
		}
		if projects := im.projects.find(&l); len(projects) == 1 {
			l.Record.Project = projects[0]
		}
		handle(&l)
		return nil
	})
}

func (diff *comparison) readEarlierRows(ctx context.Context, c *client.Client, resource string) error {
	req := &pb.UsageRecordsRequest{Resource: resource, UntilUnixNanos: diff.last + 1, Limit: 1000}
	for page, err := range client.Pages(ctx, c.Usage.Records, req) {
		if errors.Is(err, fault.Denied) { // the caller has imported none, and may not read those of others
			return nil
		}
		if err != nil {
			return err
		}
		for _, r := range page.Records {
			if r.EndUnixNanos < min(diff.first, diff.bill.start) {
				return nil
			}
			if r.ImportName == "" || r.Source != diff.source || !contentID().MatchString(r.Id) {
				continue
			}
			at := slot{r.Project, r.Instance, r.Space, r.Consumer, r.StartUnixNanos, r.EndUnixNanos}
			row := &earlierRow{charge: charge{at, joinQuantities(r.Quantities)}, importName: r.ImportName}
			diff.earlier[r.Id] = row
			diff.newAt[at] = 0
			diff.newWithCharge[row.charge] = 0
			diff.hasSubject[at.subject()] = false
			if len(diff.bill.accounts) > 0 && at.end < diff.bill.first {
				diff.bill.hasStart[at.withoutEnd()] = false
			}
		}
	}
	return nil
}

func (diff *comparison) addRow(r *pb.UsageRecord, plans []*pb.UsagePlan) {
	if row := diff.earlier[r.Id]; row != nil {
		row.isInFile = true
		diff.hasSubject[row.subject()] = true
		return
	}
	diff.hasNewRows = true
	diff.beginsWithNewRow = diff.beginsWithNewRow || r.EndUnixNanos == diff.first
	at := slot{r.Project, r.Instance, r.Space, r.Consumer, r.StartUnixNanos, r.EndUnixNanos}
	if at.start == 0 {
		at.start = at.end
	}
	if _, isEarlier := diff.hasSubject[at.subject()]; isEarlier {
		diff.hasSubject[at.subject()] = true
	}
	if _, isEarlier := diff.bill.hasStart[at.withoutEnd()]; isEarlier && at.end >= diff.bill.first {
		diff.bill.hasStart[at.withoutEnd()] = true
	}
	if _, isEarlier := diff.newAt[at]; isEarlier {
		diff.newAt[at]++
	}
	charged := charge{at, joinQuantities(quantitiesOf(r, versionInForce(plans, r.EndUnixNanos)))}
	if _, isEarlier := diff.newWithCharge[charged]; isEarlier {
		diff.newWithCharge[charged]++
	}
}

// overlap is how the file differs from one earlier import, within the file's period.
type overlap struct {
	name            string
	shared, missing int
	// missingAt and missingWith count the missing rows by slot and by charge.
	missingAt   map[slot]int
	missingWith map[charge]int
	// returned counts the missing rows that the file has with other ids. revised also counts those with other quantities.
	returned, revised int
	// hasGap is set if the file would have a missing row, had it been exported in the same way.
	hasGap bool
	// isRelated is set if the file has the project and instance of a missing row.
	isRelated bool
	// example is the latest missing row.
	example slot
	// account is a billing account that the import shares with the file, if the file lacks a row within its bill.
	account string
}

func (o *overlap) isChangedVersion() bool {
	return o.shared > 0 && o.hasGap || 2*o.returned > o.missing
}

// overlaps compares the file with each earlier import. The result is sorted by name.
func (diff *comparison) overlaps() []*overlap {
	byName := make(map[string]*overlap)
	for _, id := range slices.Sorted(maps.Keys(diff.earlier)) {
		row := diff.earlier[id]
		if row.end < diff.first && !diff.bill.covers(row.slot) {
			continue // it was only read because a long row of the bill could have continued it
		}
		o := byName[row.importName]
		if o == nil {
			o = &overlap{name: row.importName, missingAt: make(map[slot]int), missingWith: make(map[charge]int)}
			byName[row.importName] = o
		}
		if row.isInFile {
			o.shared++
			continue
		}
		o.missing++
		o.missingWith[row.charge]++
		if o.missingWith[row.charge] <= diff.newWithCharge[row.charge] {
			o.returned++
		}
		o.missingAt[row.slot]++
		if o.missingAt[row.slot] <= diff.newAt[row.slot] {
			o.revised++
		}
		// A file of the latest rows may begin among those that end at the same time. If it also has a new row at that
		// time, that may be the missing one, changed.
		o.hasGap = o.hasGap || row.end > diff.first || diff.beginsWithNewRow
		o.isRelated = o.isRelated || diff.hasSubject[row.subject()]
		if row.end > o.example.end {
			o.example = row.slot
		}
		if o.account == "" && diff.bill.covers(row.slot) {
			o.account = diff.bill.sharedAccount(diff.imports[row.importName])
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b *overlap) int { return strings.Compare(a.name, b.name) })
}

// versions are the earlier imports whose rows the file may charge again.
type versions struct {
	// changed are the imports of which the file is a changed version, each judged alone.
	changed []*overlap
	// revised are the others that share no row with the file, but most of whose rows it has with other quantities.
	revised []*overlap
	// sharesRows is set if the file shares a row with any import.
	sharesRows bool
	// hasOtherSeries is set if the file's projects and instances also have imports that it does not resemble, such as
	// those of a second instrument. The cluster does not keep which file an import continued, so the revised imports
	// could then belong to either series.
	hasOtherSeries bool
}

func (diff *comparison) findVersions() *versions {
	found := &versions{}
	for _, o := range diff.overlaps() {
		found.sharesRows = found.sharesRows || o.shared > 0
		switch {
		case !diff.hasNewRows:
			// Nothing would be charged twice. But if the cloud has withdrawn a row, it would stay charged.
			if o.account != "" && o.shared > 0 {
				found.changed = append(found.changed, o)
			}
		case o.account != "", o.isChangedVersion():
			found.changed = append(found.changed, o)
		case o.shared > 0: // the file continues it
		case diff.bill.isOfOtherAccounts(diff.imports[o.name]):
		case 2*o.revised > o.missing:
			found.revised = append(found.revised, o)
		case o.isRelated:
			found.hasOtherSeries = true
		}
	}
	return found
}

// wouldChargeTwice reports whether the file is a changed version of one import, or of a series.
func (v *versions) wouldChargeTwice() bool {
	return len(v.changed) > 0 || len(v.revised) > 0 && v.sharesRows && !v.hasOtherSeries
}
