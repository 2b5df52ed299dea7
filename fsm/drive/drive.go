package drive

import (
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// MaxBatch is the limit on the uploads, steps or files of one call.
const MaxBatch = 1000

const (
	maxDrives = 1_000_000
	// maxRows limits the versions, folders and uploads of a drive.
	maxRows     = 1_000_000_000
	maxFileSize = 5 << 40
	// maxDriveSize keeps sums of sizes far from overflowing.
	maxDriveSize = 1 << 60
	maxVersions  = 10_000
	maxUploads   = 10_000
	maxShares    = 10_000
	maxBackers   = 8
	maxGrantees  = 64
	maxTiers     = 256
	maxDays      = 36_500

	uploadLifetime = 7 * calendar.Day
)

// drive is the stored record of a drive. Its tree node cannot be renamed, so path and project never change.
type drive struct {
	// root and trash are the ids of the two root folders. root is also the id of the drive.
	root, trash   command.ID
	path, project path.Path
	tier          string
	settings
	// incoming is the space that uploads and moves between tiers have reserved.
	incoming tally
	// uploads counts unfinished uploads, excluding moves between tiers. shares counts shares and links.
	uploads, shares uint64
	// claimed is the quota that the drive's claims currently hold. Only its rows and tiers are used.
	claimed tally
	billing billingState
}

func (d *drive) fields(f kv.Fields) kv.Fields {
	f = f.With(d.root.Fields, d.trash.Fields).Path(&d.path, &d.project).Text(&d.tier).With(d.settings.fields, d.incoming.fields)
	return f.Uint(&d.uploads, &d.shares).With(d.claimed.fields, d.billing.fields)
}

var (
	drives       = kv.NewTable(&Schema, "drive/drive", (*drive).fields, func(d drive) command.ID { return d.root }, kv.Resident)
	drivesByPath = kv.NewUnique(&Schema, drives, "drive/drive_by_path", func(d drive) path.Path { return d.path })
)

// levels returns the security levels that the drive requires.
func (d *drive) levels(r kv.Reader) project.Levels {
	return project.Required(r, d.project).Highest(project.Required(r, d.path))
}

// The confidentiality levels that restrict links and downloads.
const (
	moderateConfidentiality = 2
	highConfidentiality     = 3
)

func (d *drive) confidentiality(r kv.Reader) uint8 { return d.levels(r)[0] }

func parseDrive(s string) (path.Path, error) { return path.ParseBelow(tree.Drives, "drive", s) }

// findDrive looks up a drive without checking permissions. The caller must already be known to have View on the path.
func findDrive(r kv.Reader, name string) (drive, error) {
	p, err := parseDrive(name)
	if err != nil {
		return drive{}, err
	}
	d, ok := drivesByPath.Find(r, p)
	if !ok {
		return d, fault.NotFound.New("drive %s not found", p).With("path", string(p))
	}
	return d, nil
}

// globals are the counters of the whole package.
type globals struct {
	drives, lastObject uint64
	// nextDue is at or before the earliest timer, or 0 if there is none. Scans start there to skip deleted rows.
	nextDue int64
	// purging is set while a purge root may have children.
	purging bool
}

func (g *globals) fields(f kv.Fields) kv.Fields {
	return f.Uint(&g.drives, &g.lastObject).Int(&g.nextDue).Bool(&g.purging)
}

var globalTable = kv.NewTable(&Schema, "drive/globals", (*globals).fields, func(globals) kv.Uint64Key { return 0 }, kv.Resident)

func globalsOf(r kv.Reader) globals {
	g, _ := globalTable.Get(r, 0)
	return g
}

// CheckBatch checks that a call has from 1 to MaxBatch items.
func CheckBatch(what string, n int) error {
	if n < 1 || n > MaxBatch {
		return fault.Invalid.New("a call must have 1 to %[3]d %[2]s, but has %[1]d", n, what, MaxBatch)
	}
	return nil
}

func parseID(what, s string) (command.ID, error) {
	id, ok := command.ParseID(s)
	if !ok || id.Index == 0 {
		return id, fault.Invalid.New("%s %s is not a valid id: ids look like 81234.2", what, fault.Quote(s))
	}
	return id, nil
}

// parseOptionalID returns the zero id for an empty string.
func parseOptionalID(what, s string) (command.ID, error) {
	if s == "" {
		return none, nil
	}
	return parseID(what, s)
}

// none is the zero id, which means "no id".
var none command.ID

// idText formats an id for the API, in which none is the empty string.
func idText(id command.ID) string {
	if id == none {
		return ""
	}
	return id.String()
}
