package drive_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// placeModel reorganises random drives, and predicts with plain pointers which versions Rosa can read. The manager
// makes most changes, and Rosa tries to get at what is hidden. Every name is used only once.
type placeModel struct {
	*world
	random *rand.Rand
	drives []*modelDrive
	items  []*modelItem
	names  int
	// recordsPlaces is set if new trash entries and older versions are expected to be protected.
	recordsPlaces bool
}

type modelDrive struct {
	path      string
	isRemoved bool
	// lift ends the drive's restriction to managers. It is nil without one.
	lift func()
}

// modelItem is a file or folder. It is the root of a drive, has a parent, or is a trash entry.
type modelItem struct {
	name     string
	parent   *modelItem
	rootOf   *modelDrive
	entry    *modelEntry
	isPurged bool
	// versions is empty for a folder. The last one is current.
	versions []*modelVersion
}

type modelEntry struct {
	id, path string
	trashOf  *modelDrive
	folder   *modelItem
}

type modelVersion struct {
	id         string
	replacedIn *modelDrive
}

func (it *modelItem) top() *modelItem {
	if it.parent == nil {
		return it
	}
	return it.parent.top()
}

func (it *modelItem) isWithin(folder *modelItem) bool {
	return it == folder || it.parent != nil && it.parent.isWithin(folder)
}

func (it *modelItem) drive() *modelDrive {
	if top := it.top(); top.entry != nil {
		return top.entry.trashOf
	}
	return it.top().rootOf
}

func (it *modelItem) path() string {
	switch {
	case it.rootOf != nil:
		return it.rootOf.path
	case it.entry != nil:
		return it.entry.path
	}
	return it.parent.path() + "/" + it.name
}

func (it *modelItem) exists() bool { return !it.top().isPurged && !it.drive().isRemoved }
func (it *modelItem) isLive() bool { return it.exists() && it.top().entry == nil }

func isLiveFolder(it *modelItem) bool { return it.isLive() && it.versions == nil }
func isLiveFile(it *modelItem) bool   { return it.isLive() && it.versions != nil }
func isMovable(it *modelItem) bool    { return it.isLive() && it.parent != nil }
func isEntry(it *modelItem) bool      { return it.exists() && it.entry != nil }

func covers(folder, p string) bool { return strings.HasPrefix(p+"/", folder+"/") }

// isOpen reports whether no drive on a path is restricted.
func (m *placeModel) isOpen(p string) bool {
	return !slices.ContainsFunc(m.drives, func(d *modelDrive) bool { return !d.isRemoved && d.lift != nil && covers(d.path, p) })
}

func (m *placeModel) rosaMayRead(it *modelItem) bool {
	if !it.exists() || !m.isOpen(it.path()) {
		return false
	}
	entry := it.top().entry
	return entry == nil || entry.folder == nil || m.rosaMayRead(entry.folder)
}

func (m *placeModel) rosaMayReadVersion(file *modelItem, v *modelVersion) bool {
	return m.rosaMayRead(file) && (v.replacedIn == nil || !v.replacedIn.isRemoved && m.isOpen(v.replacedIn.path))
}

// pick returns a random item that is accepted, or nil.
func (m *placeModel) pick(accept func(*modelItem) bool) *modelItem {
	for _, i := range m.random.Perm(len(m.items)) {
		if accept(m.items[i]) {
			return m.items[i]
		}
	}
	return nil
}

func (m *placeModel) newName() string {
	m.names++
	return fmt.Sprint("n", m.names)
}

func (m *placeModel) addItem(parent *modelItem) *modelItem {
	it := &modelItem{name: m.newName(), parent: parent}
	m.items = append(m.items, it)
	return it
}

func (m *placeModel) addDrive(root *modelItem, p string) {
	m.create(p, nil)
	root.parent, root.rootOf = nil, &modelDrive{path: p}
	m.drives = append(m.drives, root.rootOf)
}

func (m *placeModel) makeCurrent(file *modelItem, v *modelVersion) {
	if n := len(file.versions); n > 0 && m.recordsPlaces {
		file.versions[n-1].replacedIn = file.drive()
	}
	v.replacedIn = nil
	file.versions = append(slices.DeleteFunc(file.versions, func(other *modelVersion) bool { return other == v }), v)
}

func (m *placeModel) upload(file *modelItem) {
	m.makeCurrent(file, &modelVersion{id: m.put(m.mia, file.path(), m.newName())})
}

func (m *placeModel) move(it *modelItem) {
	to := m.pick(func(to *modelItem) bool { return isLiveFolder(to) && !to.isWithin(it) })
	from := it.path()
	it.parent, it.name = to, m.newName()
	m.does(m.mia, mv(from, it.path()))
}

func (m *placeModel) remove(it *modelItem) {
	res := fsmtest.Must(m.mia, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{rm(it.path())}})
	entry := &modelEntry{id: res.Ids[0], path: it.path(), trashOf: it.drive()}
	if m.recordsPlaces {
		entry.folder = it.parent
	}
	it.parent, it.entry = nil, entry
}

// destroy purges an item, and then every entry that came from its path or from a folder that this has purged.
func (m *placeModel) destroy(it *modelItem) {
	destroyed := it.path()
	m.want("destroy", destroy(m.mia, destroyed), "")
	it.parent, it.isPurged = nil, true
	purged := []*modelItem{it}
	cameFromThere := func(other *modelItem) bool {
		if !isEntry(other) {
			return false
		}
		folder := other.entry.folder
		return covers(destroyed, other.entry.path) || folder != nil && slices.Contains(purged, folder.top())
	}
	for next := m.pick(cameFromThere); next != nil; next = m.pick(cameFromThere) {
		next.isPurged = true
		purged = append(purged, next)
	}
}

func (m *placeModel) toggleRestriction(d *modelDrive) {
	if d.lift == nil {
		d.lift = m.deny(path.Path(d.path), command.Read)
		return
	}
	d.lift()
	d.lift = nil
}

func (m *placeModel) emptyTrash(d *modelDrive) {
	fsmtest.Must(m.mia, drive.EmptyTrash, &pb.EmptyTrashRequest{Path: d.path})
	for _, it := range m.items {
		it.isPurged = it.isPurged || it.entry != nil && it.entry.trashOf == d
	}
}

func (m *placeModel) removeDrive(d *modelDrive) {
	hasInner := slices.ContainsFunc(m.drives, func(inner *modelDrive) bool { return inner != d && !inner.isRemoved && covers(d.path, inner.path) })
	if hasInner {
		return
	}
	fsmtest.Must(m.mia, drive.Remove, &pb.RemoveDriveRequest{Path: d.path, Purge: true})
	d.isRemoved = true
	m.addDrive(m.addItem(nil), "/drive/physics/"+m.newName())
}

var (
	errTrashLeaks   = errors.New("the member got a restricted file from the trash")
	errVersionLeaks = errors.New("the member got a restricted older version")
)

// compare returns an error if one of Rosa's attempts has another outcome than expected.
func (m *placeModel) compare(what string, it *modelItem, succeeded, isAllowed bool) error {
	switch {
	case succeeded == isAllowed:
		return nil
	case isAllowed:
		return fmt.Errorf("%s of %s was refused", what, it.name)
	case m.rosaMayRead(it):
		return fmt.Errorf("%s of %s: %w", what, it.name, errVersionLeaks)
	}
	return fmt.Errorf("%s of %s: %w", what, it.name, errTrashLeaks)
}

func (m *placeModel) rosaRestores(it *modelItem) error {
	to := m.pick(func(to *modelItem) bool { return isLiveFolder(to) && m.rosaMayRead(to) })
	if to == nil {
		return nil
	}
	name, isAllowed := m.newName(), m.rosaMayRead(it)
	step := &pb.RestoreFile{Path: it.entry.trashOf.path, Id: it.entry.id, To: to.path() + "/" + name}
	err := do(m.rosa, &pb.FileStep{Step: &pb.FileStep_Restore{Restore: step}})
	if err == nil && isAllowed {
		it.entry, it.parent, it.name = nil, to, name
	}
	return m.compare("a restore", it, err == nil, isAllowed)
}

func (m *placeModel) rosaSharesAndReverts(file *modelItem) error {
	v := file.versions[m.random.IntN(len(file.versions)-1)]
	isAllowed := m.rosaMayReadVersion(file, v)
	share, shareErr := fsmtest.Do(m.rosa, drive.Share, &pb.CreateShareRequest{Path: file.path(), Version: v.id, With: withBo})
	if shareErr == nil {
		fsmtest.Must(m.rosa, drive.EndShare, &pb.EndShareRequest{Id: share.Id})
	}
	revertErr := do(m.rosa, revert(file.path(), v.id))
	if isAllowed {
		m.makeCurrent(file, v)
	}
	return errors.Join(m.compare("a share", file, shareErr == nil, isAllowed), m.compare("a revert", file, revertErr == nil, isAllowed))
}

// step makes one random change. It does nothing if there is no suitable item.
func (m *placeModel) step() (err error) {
	with := func(accept func(*modelItem) bool, change func(*modelItem)) {
		if it := m.pick(accept); it != nil {
			change(it)
		}
	}
	isRoot := func(it *modelItem) bool { return it.exists() && it.rootOf != nil }
	switch n := m.random.IntN(100); {
	case n < 10:
		with(isLiveFolder, func(parent *modelItem) { m.does(m.mia, mkdir(m.addItem(parent).path())) })
	case n < 24:
		with(isLiveFolder, func(parent *modelItem) { m.upload(m.addItem(parent)) })
	case n < 40:
		with(isLiveFile, m.upload)
	case n < 62:
		with(isMovable, m.move)
	case n < 75:
		with(isMovable, m.remove)
	case n < 81:
		with(isEntry, func(it *modelItem) { err = m.rosaRestores(it) })
	case n < 88:
		with(func(it *modelItem) bool { return it.isLive() && len(it.versions) > 1 }, func(it *modelItem) { err = m.rosaSharesAndReverts(it) })
	case n < 93:
		with(isRoot, func(root *modelItem) { m.toggleRestriction(root.rootOf) })
	case n < 95:
		with(func(it *modelItem) bool { return isLiveFolder(it) && it.parent != nil && it.parent.rootOf != nil },
			func(folder *modelItem) { m.addDrive(folder, folder.path()) })
	case n < 98:
		with(isMovable, m.destroy)
	case n < 99:
		with(isRoot, func(root *modelItem) { m.emptyTrash(root.rootOf) })
	default:
		with(isRoot, func(root *modelItem) { m.removeDrive(root.rootOf) })
	}
	return err
}

// check reads every version that was ever stored, and lists the versions of files and the trash.
func (m *placeModel) check() (problems []error) {
	listed := make(map[string]bool)
	for _, d := range m.drives {
		res, _ := fsmtest.Ask(m.rosa, drive.Trash, &pb.DrivePageRequest{Path: d.path, Limit: 1000})
		for _, entry := range res.GetEntries() {
			listed[entry.Id] = true
		}
	}
	for _, it := range m.items {
		if it.entry != nil {
			problems = append(problems, m.compare("the listing", it, listed[it.entry.id], m.rosaMayRead(it)))
		}
		if it.versions == nil {
			continue
		}
		current := it.versions[len(it.versions)-1].id
		if exists := errOf(stat(m.mia, current)) == nil; exists != it.exists() {
			problems = append(problems, fmt.Errorf("the manager finds %s: got %v, want %v", it.name, exists, it.exists()))
		}
		res, _ := fsmtest.Ask(m.rosa, drive.Versions, &pb.DrivePageRequest{Path: current})
		for _, v := range it.versions {
			isAllowed := m.rosaMayReadVersion(it, v)
			isListed := slices.ContainsFunc(res.GetFiles(), func(f *pb.DriveFile) bool { return f.Version == v.id })
			problems = append(problems, m.compare("the versions", it, isListed, isAllowed), m.compare("a read", it, errOf(stat(m.rosa, v.id)) == nil, isAllowed))
		}
	}
	return problems
}

func newPlaceModel(t *testing.T, seed uint64, format uint32) *placeModel {
	m := &placeModel{world: newWorldOfFormat(t, format), random: rand.New(rand.NewPCG(seed, 0)), recordsPlaces: true}
	for range 3 {
		m.addDrive(m.addItem(nil), "/drive/physics/"+m.newName())
	}
	m.toggleRestriction(m.drives[0])
	return m
}

// run returns the first differences between the drives and the model.
func (m *placeModel) run(steps int) error {
	for i := 1; i <= steps; i++ {
		err := m.step()
		if i%10 == 0 {
			err = errors.Join(append(m.check(), err)...)
		}
		if err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

func TestNobodyReadsWhatWasStoredOnlyInRestrictedPlaces(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if err := newPlaceModel(t, seed, system.Format).run(200); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestRandomDrivesAcrossAnUpgrade(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := newPlaceModel(t, seed, 10)
			m.recordsPlaces = false
			m.want("before the upgrade", m.run(100), "")
			m.Upgrade()
			m.recordsPlaces = true
			m.want("after it", m.run(100), "")
		})
	}
}

// Format 10 records no places, so the model must find both kinds of leaks there.
func TestTheModelFindsTheLeaksOfFormat10(t *testing.T) {
	var found error
	for seed := range uint64(8) {
		found = errors.Join(found, newPlaceModel(t, seed, 10).run(200))
	}
	for _, leak := range []error{errTrashLeaks, errVersionLeaks} {
		if !errors.Is(found, leak) {
			t.Errorf("got %v, want %q among them", found, leak)
		}
	}
}
