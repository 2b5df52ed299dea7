package drive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The commands that create, change and remove drives.
var (
	Create = command.Since(3, command.Audited(command.Define(&Commands, "drive.create", mayCreate, create),
		func(req *pb.CreateDriveRequest) *command.Note {
			return noteSettings("create drive", req.Path, req.Settings)
		}))
	Change = command.Since(3, command.Audited(command.Define(&Commands, "drive.change", mayChange, change),
		func(req *pb.ChangeDriveRequest) *command.Note {
			note := noteSettings("change drive", req.Path, req.Settings)
			if req.Tier != "" {
				note.Details = strings.TrimSpace(note.Details + " tier=" + req.Tier)
			}
			return note
		}))
	Remove = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "drive.remove", mayRemove, remove)),
		func(req *pb.RemoveDriveRequest) *command.Note { return command.NoteOn("remove drive", req.Path) }))
)

// settings are the options of a drive. pb.DriveSettings documents the fields.
type settings struct {
	size                             uint64
	versions, versionDays, trashDays uint32
	relay                            bool
}

var defaultSettings = settings{versions: 100, versionDays: 30, trashDays: 30}

func (s *settings) fields(f kv.Fields) kv.Fields {
	return f.Uint(&s.size).Uint32(&s.versions, &s.versionDays, &s.trashDays).Bool(&s.relay)
}

// versionExpiry returns when a version that was replaced at the given time expires, or 0 if versions do not expire.
func (s *settings) versionExpiry(replaced int64) int64 {
	if s.versionDays == 0 {
		return 0
	}
	return replaced + int64(s.versionDays)*calendar.Day
}

func (s *settings) trashExpiry(removed int64) int64 { return removed + int64(s.trashDays)*calendar.Day }

// apply overwrites the settings that the request specifies.
func (s *settings) apply(req *pb.DriveSettings) {
	if req == nil {
		return
	}
	s.size = *cmp.Or(req.SizeBytes, &s.size)
	s.versions = *cmp.Or(req.Versions, &s.versions)
	s.versionDays = *cmp.Or(req.VersionDays, &s.versionDays)
	s.trashDays = *cmp.Or(req.TrashDays, &s.trashDays)
	s.relay = *cmp.Or(req.Relay, &s.relay)
}

// checkSettings validates the settings, and returns the extra permission that they require: Spend on a payer.
func checkSettings(r kv.Reader, req *pb.DriveSettings) ([]command.Need, error) {
	s := defaultSettings
	s.apply(req)
	switch {
	case s.size > maxDriveSize:
		return nil, fault.Invalid.New("drive size of %d bytes is too large: the limit is 1 EiB", s.size)
	case s.versions > maxVersions:
		return nil, fault.Invalid.New("cannot keep %d older versions of a file: the limit is %d", s.versions, maxVersions)
	case s.versionDays > maxDays:
		return nil, fault.Invalid.New("cannot keep older versions for %d days: the limit is %d, or use 0 for no time limit", s.versionDays, maxDays)
	case s.trashDays < 1 || s.trashDays > maxDays:
		return nil, fault.Invalid.New("cannot keep files in the trash for %d days: the period must be 1 to %d days", s.trashDays, maxDays)
	case (req.GetPaidUntilUnixNanos() != 0) != (req.GetPayer() != "") && system.CurrentFormat(r) < 4:
		return nil, fault.Invalid.New("prepaying requires both the end of the term and the account that pays")
	case req.GetPaidUntilUnixNanos() == 0 && req.GetPayer() != "":
		return nil, fault.Invalid.New("the end of the prepaid term is required when a paying account is given")
	case req.GetPayer() == "":
		return nil, nil
	}
	payer, err := path.ParseBelow(tree.Accounts, "paying account", req.Payer)
	return []command.Need{{Operation: command.Spend, Path: payer}}, err
}

// noteSettings creates an audit note that lists the settings in a request.
func noteSettings(what, at string, req *pb.DriveSettings) *command.Note {
	var set []string
	if req == nil {
		req = &pb.DriveSettings{}
	}
	fields := req.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); req.ProtoReflect().Has(f) {
			set = append(set, fmt.Sprintf("%s=%v", f.Name(), req.ProtoReflect().Get(f).Interface()))
		}
	}
	n := command.NoteOn(what, at)
	n.Details = strings.Join(set, " ")
	return n
}

// needsOnDrive returns an authorization rule that requires one permission on the drive of a request.
func needsOnDrive[Req interface {
	proto.Message
	GetPath() string
}](o command.Operation) command.Rule[Req] {
	return func(_ kv.Reader, req Req) ([]command.Need, error) {
		p, err := parseDrive(req.GetPath())
		return []command.Need{{Operation: o, Path: p}}, err
	}
}

// projectAt returns the project whose directory below /drive is at p.
func projectAt(p path.Path) path.Path { return tree.Projects + p[len(tree.Drives):] }

// directoryOf returns a project's directory below /drive. It is the inverse of projectAt.
func directoryOf(project path.Path) path.Path { return tree.Drives + project[len(tree.Projects):] }

func mayCreate(r kv.Reader, req *pb.CreateDriveRequest) ([]command.Need, error) {
	p, err := parseDrive(req.Path)
	if err != nil {
		return nil, err
	}
	if p.Parent() == tree.Drives {
		return nil, fault.Invalid.New("%s is not a valid drive path: it must be /drive/PROJECT/NAME", p)
	}
	need := command.Need{Operation: command.Write, Path: p.Parent()}
	if _, nested := drivesByPath.Find(r, p.Parent()); nested {
		need.Operation = command.Admin
	} else if tree.Find(r, p.Parent()) == nil {
		need.Path = projectAt(p.Parent())
	}
	// An outsider gets the same error whether or not the project exists or has drives.
	visible := command.Need{Operation: command.View, Path: need.Path, For: projectAt(p.Parent())}
	needs, err := checkSettings(r, req.Settings)
	return append([]command.Need{visible, need}, needs...), err
}

// create is the body of the Create command. A nested drive inherits the project, tier and settings of the enclosing
// drive, except for its size. If a folder already has the path, it becomes the new drive.
func create(tx *command.Tx, req *pb.CreateDriveRequest) (*pb.DriveResponse, error) {
	p, _ := parseDrive(req.Path)
	d := drive{root: tx.NewID(), path: p, project: projectAt(p.Parent()), settings: defaultSettings}
	outer, nested := drivesByPath.Find(tx, p.Parent())
	if nested {
		d.project, d.tier, d.settings = outer.project, outer.tier, outer.settings
		d.size = 0
	} else if tier, ok := bucket.DefaultTier(tx); ok {
		d.tier = tier.Name
	}
	if err := d.createNode(tx, nested); err != nil {
		return nil, err
	}
	if err := project.CheckNotArchived(tx, d.project); err != nil {
		return nil, err
	}
	d.tier = cmp.Or(req.Tier, d.tier)
	if d.tier == "" {
		return nil, fault.Conflict.New(`the cluster has no store for drives: ask a storage admin to add one with "acquired drive store put"`)
	}
	if err := cmp.Or(d.checkTier(tx, tx.Time, d.tier), checkNotDraining(tx, d.tier)); err != nil {
		return nil, err
	}
	if err := cmp.Or(claim.EnsureResource(tx, tierResource(d.tier)), claim.EnsureResource(tx, filesResource)); err != nil {
		return nil, err
	}
	countTier(tx, d.tier, 1)
	e := newEdit(tx)
	if folder, ok := items.Get(tx, itemKey{outer.root, p.Base() + "/"}); nested && ok {
		root := loadChain(tx, folder).detach(tx)
		d.root = root.id
		root.parent, root.name, root.drive = none, serialName(root.id), root.id
		root.tally = root.tally.minus(tally{rows: 1}) // a root does not count itself
		items.Put(tx.Tx, root)
		e.markChanged(&outer)
		e.sourceDrives = append(e.sourceDrives, outer.root)
	} else {
		createRoot(tx, d.root, d.root)
	}
	if nested && items.Ref(tx, itemKey{outer.root, p.Base()}) != nil {
		return nil, errExists(string(p))
	}
	d.trash = createRoot(tx, tx.NewID(), d.root)
	d.startBilling(tx)
	if err := driveLimit.Charge(tx, userlimit.User(tree.RefTo(tx, tx.Caller.Principal)), d.root); err != nil {
		return nil, err
	}
	drives.Insert(tx.Tx, d)
	if err := e.reassignShares(req.KeepShares); err != nil {
		return nil, err
	}
	if tx.Format >= 4 && nested { // reload: reassignShares may have changed the share count
		d, _ = drives.Get(tx, d.root)
	}
	return e.configure(d, req.Settings)
}

func createRoot(tx *command.Tx, id, drive command.ID) command.ID {
	items.Insert(tx.Tx, item{id: id, name: serialName(id), folder: true, drive: drive})
	return id
}

// createNode adds the drive to the tree. A nested drive inherits the access rules of the enclosing one. Any other
// drive gets default rules for the project's members and managers.
func (d *drive) createNode(tx *command.Tx, nested bool) error {
	g := globalsOf(tx)
	switch {
	case tree.Find(tx, d.project) == nil:
		return command.NotFound(d.project)
	case tree.Find(tx, d.path) != nil:
		return errExists(string(d.path))
	case tree.Find(tx, projectAt(d.path)) != nil:
		return fault.Exists.New("%s is reserved for the drives of a project with that name", d.path).With("path", string(d.path))
	case g.drives == maxDrives:
		return fault.Exhausted.New("cannot create a drive: the cluster has reached the limit of %d drives", maxDrives)
	}
	g.drives++
	globalTable.Put(tx.Tx, g)
	if nested {
		return tree.Create(tx, d.path, tree.Kept)
	}
	for at := range d.path.Parent().Ancestors() {
		if err := createDirectory(tx, at); err != nil {
			return err
		}
	}
	members, managers := rolesOf(d.project)
	return createNodeWithGrants(tx, d.path, tree.Kept, false, []grant{
		{command.View, members}, {command.Read, members}, {command.Write, members}, {command.Share, members},
		{command.Admin, managers}, {command.Publish, managers},
	})
}

// createDirectory creates /drive or the directory of a project, unless it exists.
func createDirectory(tx *command.Tx, at path.Path) error {
	if tree.Find(tx, at) != nil {
		return nil
	}
	if at == tree.Drives { // copy the Admin clauses of /project
		for _, c := range tree.Clauses(tx, tree.Projects) {
			if c.Operation == command.Admin && c.InForce(tx.Time) {
				if _, err := tree.PutClause(tx, at, tree.Clause{Operation: command.Admin, Local: true, Sets: c.Sets}, tree.AnyVersion); err != nil {
					return err
				}
			}
		}
		return tree.Create(tx, at, tree.Directory)
	}
	members, managers := rolesOf(projectAt(at))
	return createNodeWithGrants(tx, at, tree.Kept, true, []grant{{command.View, members}, {command.Write, managers}, {command.Admin, managers}})
}

type grant struct {
	operation command.Operation
	roles     []path.Path
}

// createNodeWithGrants creates a node with access rules. It adds the rules first, so that only watchers who may
// View the node are notified.
func createNodeWithGrants(tx *command.Tx, at path.Path, kind tree.Kind, local bool, grants []grant) error {
	for _, g := range grants {
		if _, err := tree.PutClause(tx, at, tree.Clause{Operation: g.operation, Local: local, Sets: [][]path.Path{g.roles}}, tree.AnyVersion); err != nil {
			return err
		}
	}
	return tree.Create(tx, at, kind)
}

// rolesOf returns the roles for the default rules of a project's drives. managers are cloudadmin and the managers
// of the project and its parents. members are the same roles plus the project's member role.
func rolesOf(project path.Path) (members, managers []path.Path) {
	role := func(of path.Path, name path.Path) path.Path {
		return tree.ProjectRoles + of[len(tree.Projects):] + "/" + name
	}
	managers = []path.Path{tree.Roles + "/cloudadmin"}
	for at := range project.Ancestors() {
		if tree.IsProject(at) {
			managers = append(managers, role(at, tree.ManagerRole))
		}
	}
	members = append(slices.Clone(managers), role(project, tree.MemberRole))
	slices.Sort(members)
	slices.Sort(managers)
	return members, managers
}

func mayChange(r kv.Reader, req *pb.ChangeDriveRequest) ([]command.Need, error) {
	p, err := parseDrive(req.Path)
	if err != nil {
		return nil, err
	}
	if proto.Size(req.Settings) == 0 && req.Tier == "" {
		return nil, fault.Invalid.New("nothing to change for %s: specify at least one setting", p)
	}
	needs, err := checkSettings(r, req.Settings)
	return append([]command.Need{{Operation: command.Admin, Path: p}}, needs...), err
}

func change(tx *command.Tx, req *pb.ChangeDriveRequest) (*pb.DriveResponse, error) {
	d, err := findDrive(tx, req.Path)
	if err != nil {
		return nil, err
	}
	if req.Tier != "" && req.Tier != d.tier {
		if until := d.billing.term.until; until > tx.Time {
			return nil, fault.Conflict.New("%s is prepaid in tier %s until %s, and cannot change its tier before then", d.path, d.tier, calendar.Format(until))
		}
		if err := d.changeTier(tx, req.Tier); err != nil {
			return nil, err
		}
	}
	return newEdit(tx).configure(d, req.Settings)
}

// configure applies settings to a drive, starts a prepaid term if they ask for one, and updates the claims.
func (e *edit) configure(d drive, req *pb.DriveSettings) (*pb.DriveResponse, error) {
	d.accrue(e.tx)
	if until := d.billing.term.until; until <= e.now {
		if err := d.endTerm(e.tx); err != nil {
			return nil, err
		}
	} else if req != nil && req.SizeBytes != nil && *req.SizeBytes != d.size {
		return nil, fault.Conflict.New("the size of %s is prepaid until %s, and cannot change before then", d.path, calendar.Format(until))
	}
	if req.GetSizeBytes() > d.size || req.GetPaidUntilUnixNanos() != 0 {
		if err := project.CheckNotArchived(e.tx, d.project); err != nil {
			return nil, err
		}
	}
	d.apply(req)
	if req.GetPaidUntilUnixNanos() != 0 {
		var payer path.Path
		if req.Payer != "" {
			payer, _ = path.Parse(req.Payer)
		}
		if err := d.prepay(e.tx, payer, req.PaidUntilUnixNanos); err != nil {
			return nil, err
		}
	}
	e.update(d.root, func(stored *drive) { *stored = d })
	if err := e.finish(); err != nil {
		return nil, err
	}
	d, _ = drives.Get(e.tx, d.root)
	return &pb.DriveResponse{Index: e.tx.Index, Drive: d.describe(&e.Access)}, nil
}

func mayRemove(_ kv.Reader, req *pb.RemoveDriveRequest) ([]command.Need, error) {
	p, err := parseDrive(req.Path)
	return []command.Need{{Operation: command.Admin, Path: p}, {Operation: command.Write, Path: p.Parent(), Changes: p}}, err
}

// remove is the body of the Remove command. The drive's uploads expire later, and the purge deletes its shares.
func remove(tx *command.Tx, req *pb.RemoveDriveRequest) (*pb.DriveWriteResponse, error) {
	d, err := findDrive(tx, req.Path)
	if err != nil {
		return nil, err
	}
	if tree.HasChildren(tx, d.path) {
		return nil, fault.Conflict.New("%s contains other drives: remove them first", d.path).With("path", string(d.path))
	}
	files := mustItem(tx, d.root).tally.files
	trash := mustItem(tx, d.trash).tally.files
	if files+trash > 0 && !req.Purge {
		return nil, fault.Conflict.New("drive %s is not empty (files: %d, in the trash: %d): add --purge to delete them permanently", d.path, files, trash).With("path", string(d.path))
	}
	if err := cmp.Or(d.setClaims(tx, tally{}, false), d.endBilling(tx), acl.RemoveKept(tx, d.path)); err != nil {
		return nil, err
	}
	queueRootForPurge(tx, d.root)
	queueRootForPurge(tx, d.trash)
	drives.Delete(tx.Tx, d.root)
	driveLimit.Release(tx, d.root)
	countTier(tx, d.tier, -1)
	g := globalsOf(tx)
	g.drives--
	globalTable.Put(tx.Tx, g)
	// Remove a project's directory with its last drive. Otherwise its clauses would prevent removing the project.
	for at := d.path.Parent(); at != tree.Drives && !tree.HasChildren(tx, at); at = at.Parent() {
		if _, isDrive := drivesByPath.Find(tx, at); isDrive {
			break
		}
		if err := acl.RemoveKept(tx, at); err != nil {
			return nil, err
		}
	}
	return &pb.DriveWriteResponse{Index: tx.Index}, nil
}

// Hooks connect drives to the other domains. Among other things, they prevent removing a project that has drives or
// a tier that has objects, and creating a project with the name of a drive. Shares need no removal hook, because
// they refer to principals and roles by identity.
var Hooks = command.Hooks{
	CheckRemove: checkRemove, CreateProject: checkProjectName, TierInUse: tierInUse, CheckFileUse: checkFileUse, FileLevels: fileLevels,
	Holds: listHolds, HasChargesDue: hasChargesDue, KeepFormat3: markFormat3Links, PlanInUse: planInUse, AfterAccessLoss: endingShares,
}

func checkRemove(tx *command.Tx, p path.Path) error {
	if tree.IsProject(p) && tree.Find(tx, directoryOf(p)) != nil {
		return fault.Conflict.New("%s has drives in %s: remove them first", p, directoryOf(p)).With("path", string(p))
	}
	return nil
}

func checkProjectName(tx *command.Tx, req *pb.CreateProjectRequest) error {
	p, _ := path.Parse(req.Path)
	if tree.Find(tx, directoryOf(p)) != nil {
		return fault.Exists.New("%s cannot be created, because a drive of %s has that name", p, p.Parent()).With("path", string(p))
	}
	return nil
}
