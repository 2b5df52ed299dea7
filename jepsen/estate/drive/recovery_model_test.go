package drive

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/client/drive"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

const otherDrive = "/drive/physics/other"

// recoveryModel is a centre that changes files and permissions, loses objects, retires stores and restores
// backups. It knows only which bytes were sent, and compares what everybody can read before and after a step.
type recoveryModel struct {
	*rand.Rand
	s *site
	// sent has every content by its SHA-256.
	sent map[string][]byte
	// ids are all versions that were ever seen, links the URLs of all links, and stores all stores.
	ids           map[string]bool
	links, stores []string
	backups       [][]byte
	done          map[string]int
}

func runRecoveryHistory(s *site, seed uint64) {
	const steps = 70
	m := &recoveryModel{
		Rand: rand.New(rand.NewPCG(seed, 7)), s: s, stores: []string{"local"},
		sent: make(map[string][]byte), ids: make(map[string]bool), done: make(map[string]int),
	}
	testutil.Must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: otherDrive}))
	actions := []struct {
		name   string
		weight int
		run    func()
	}{
		{"put", 12, m.put}, {"change", 5, m.change}, {"restrict", 3, m.restrict}, {"link", 2, m.link}, {"tier", 2, m.tier},
		{"prune", 1, m.prune}, {"destroy", 2, m.destroy}, {"damage", 2, m.damage}, {"drain", 1, m.drain}, {"backup", 2, m.backup}, {"restore", 2, m.restore},
	}
	var deck []int
	for i, action := range actions {
		deck = append(deck, slices.Repeat([]int{i}, action.weight)...)
	}
	m.put()
	m.backup()
	for step := range steps {
		if step%len(deck) == 0 {
			m.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		action := actions[deck[step%len(deck)]]
		s.t.Logf("step %d: %s", step, action.name)
		action.run()
	}
	s.t.Log(m.done)
	equal(s.t, "objects were salvaged, and stores removed", m.done["salvaged"] > 0 && m.done["retired"] > 0, true)
}

func (m *recoveryModel) operator() pb.DriveClient { return m.s.Operator().Drive }

func pickOne[T any](m *recoveryModel, all ...T) T { return all[m.IntN(len(all))] }

func (m *recoveryModel) folder() string {
	return pickOne(m, run7+"/a", run7+"/a", run7+"/b", otherDrive+"/a")
}

func (m *recoveryModel) path() string { return m.folder() + pickOne(m, "/x", "/y") }

func (m *recoveryModel) drives() []*pb.DriveInfo {
	return testutil.Must(m.operator().Drives(m.s.t.Context(), &pb.DrivesRequest{})).Drives
}

// current returns the current version of every file, by path.
func (m *recoveryModel) current() map[string]*pb.DriveFile {
	files := make(map[string]*pb.DriveFile)
	for _, d := range m.drives() {
		for f, err := range drive.Below(m.s.t.Context(), m.operator(), d.Path) {
			if !testutil.Must(f, err).Folder {
				files[f.Path] = f
			}
		}
	}
	return files
}

// named returns every version that can be named, also in the trash, ordered by id.
func (m *recoveryModel) named() (all []*pb.DriveFile) {
	for path := range m.current() {
		for _, v := range testutil.Must(m.operator().Versions(m.s.t.Context(), &pb.DrivePageRequest{Path: path})).Files {
			m.ids[v.Version] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.ids)) {
		if v, err := m.operator().Stat(m.s.t.Context(), &pb.StatFileRequest{Path: id}); !errors.Is(err, fault.NotFound) {
			all = append(all, testutil.Must(v, err))
		}
	}
	return all
}

// fetch downloads with a client that checks nothing. Whatever succeeds must be something that was sent.
func (m *recoveryModel) fetch(url string) (sum string, ok bool) {
	res := testutil.Must(m.s.transport.RoundTrip(testutil.Must(http.NewRequestWithContext(m.s.t.Context(), "GET", url, nil))))
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		return "", false
	}
	sum = fmt.Sprintf("%x", sha256.Sum256(body))
	if m.sent[sum] == nil {
		m.s.t.Fatalf("a download succeeded with %d bytes that nobody has sent", len(body))
	}
	return sum, true
}

func (m *recoveryModel) canRead(c *client.Client, v *pb.DriveFile) bool {
	signed, err := c.Drive.Sign(m.s.t.Context(), &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{{Path: v.Version}}})
	if err != nil {
		return false
	}
	sum, ok := m.fetch(signed.Downloads[0].Request.Url)
	equal(m.s.t, "version "+v.Version+" has another version's content", ok && sum != v.Sha256, false)
	return ok
}

// intact returns the versions that the operator can download.
func (m *recoveryModel) intact() []*pb.DriveFile {
	return slices.DeleteFunc(m.named(), func(v *pb.DriveFile) bool { return !m.canRead(m.s.Operator(), v) })
}

// exposed returns what a member may read, and what each link gives, as "reader checksum".
func (m *recoveryModel) exposed() map[string]bool {
	all := make(map[string]bool)
	for _, v := range m.named() {
		if _, err := m.s.rosa.Drive.Stat(m.s.t.Context(), &pb.StatFileRequest{Path: v.Version}); err == nil {
			all["rosa "+v.Sha256] = true
		}
	}
	for i, link := range m.links {
		for _, name := range []string{"x", "y"} {
			if sum, ok := m.fetch(link + name); ok {
				all[fmt.Sprint("link", i, " ", sum)] = true
			}
		}
	}
	return all
}

// keeping runs a step that may delete only the versions for which mayGo is true.
func (m *recoveryModel) keeping(mayGo func(*pb.DriveFile) bool, step func()) {
	before := m.intact()
	step()
	for _, v := range before {
		if (mayGo == nil || !mayGo(v)) && !m.canRead(m.s.Operator(), v) {
			m.s.t.Fatalf("version %s of %s is lost", v.Version, v.Path)
		}
	}
}

func (m *recoveryModel) upload(path string, content []byte) {
	m.sent[fmt.Sprintf("%x", sha256.Sum256(content))] = content
	summary, err := m.s.tryPut(m.s.Operator(), path, m.s.local(content))
	m.s.want("put "+path, err, "")
	if summary.Version != "" {
		m.ids[summary.Version] = true
	}
}

func (m *recoveryModel) put() {
	m.upload(m.path(), fmt.Appendf(randomBytes(1, 20+m.IntN(200)), "content %d", len(m.sent)))
}

// change ignores refusals: the other model knows which steps are valid.
func (m *recoveryModel) change() {
	from, to := m.path(), m.path()
	step := pickOne(m, remove(from), &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: from, To: to}}},
		&pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: from, To: to}}})
	res, _ := m.operator().Op(m.s.t.Context(), &pb.DriveOpRequest{Steps: []*pb.FileStep{step}, KeepShares: true})
	if step.GetCopy() != nil && res != nil {
		m.ids[res.Ids[0]] = true
	}
}

// restrict takes access from the member: to a folder, to a drive, or to the project. It may also give it back.
func (m *recoveryModel) restrict() {
	ctx, admin := m.s.t.Context(), m.s.Operator()
	switch m.IntN(4) {
	case 0:
		if _, err := admin.Drive.Create(ctx, &pb.CreateDriveRequest{Path: run7 + "/b", KeepShares: true}); err == nil {
			m.s.onlyManagersRead(run7 + "/b")
		}
	case 1:
		m.s.onlyManagersRead(otherDrive)
	case 2:
		_, _ = admin.Project.RemoveMember(ctx, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/rosa"})
	default:
		_, _ = admin.Project.AddMember(ctx, &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/rosa"})
	}
}

// link publishes a folder, or renames one, which takes its links along.
func (m *recoveryModel) link() {
	folder := m.folder()
	if _, err := m.operator().Stat(m.s.t.Context(), &pb.StatFileRequest{Path: folder}); err != nil {
		return
	}
	if len(m.links) > 0 && m.IntN(2) == 0 {
		move := &pb.MoveFile{From: folder, To: fmt.Sprint(folder, m.Uint32())}
		_, _ = m.operator().Op(m.s.t.Context(), &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Move{Move: move}}}})
		return
	}
	_, url := m.s.link(&pb.CreateShareRequest{Path: folder})
	m.links = append(m.links, url)
}

func (m *recoveryModel) addStore() (name string) {
	name = fmt.Sprint("store", len(m.stores))
	m.stores = append(m.stores, name)
	m.putStore(name)
	return name
}

func (m *recoveryModel) putStore(name string) {
	settings := &pb.StoreSettings{Name: name, Folder: true}
	if name == "local" {
		settings.Tiers = []*pb.StorageTier{{Name: "hot"}}
	}
	testutil.Must(m.s.Operator().Bucket.PutStore(m.s.t.Context(), &pb.PutStoreRequest{Store: settings, TakeOver: true}))
}

// settle waits until the leader has made all moves that it can, and has deleted what is due.
func (m *recoveryModel) settle() {
	poll.Until(m.s.t, "the moves", func() bool {
		for _, d := range m.drives() {
			for _, u := range testutil.Must(m.operator().Uploads(m.s.t.Context(), &pb.DrivePageRequest{Path: d.Path})).Uploads {
				if u.Problem == "" {
					return false
				}
			}
		}
		return true
	})
	time.Sleep(2 * time.Second)
}

func (m *recoveryModel) tier() {
	m.keeping(nil, func() {
		req := &pb.RetierVersionsRequest{Path: pickOne(m, run7, otherDrive), Tier: m.addStore()}
		m.done["moved"] += int(testutil.Must(m.operator().Retier(m.s.t.Context(), req)).Versions)
		if m.IntN(2) == 0 {
			m.backup() // with the moves under way
		}
		m.settle()
	})
}

func (m *recoveryModel) prune() {
	folder, current := m.folder(), m.current()
	isOlder := func(v *pb.DriveFile) bool {
		return strings.HasPrefix(v.Path, folder+"/") && current[v.Path].GetVersion() != v.Version
	}
	m.keeping(isOlder, func() {
		res, _ := m.operator().Prune(m.s.t.Context(), &pb.PruneVersionsRequest{Path: folder})
		m.done["pruned"] += int(res.GetVersions())
	})
}

// stored returns the files in the stores that have a content.
func (m *recoveryModel) stored(sum string) (files []string) {
	for _, file := range testutil.Must(filepath.Glob(filepath.Join(m.s.folder, "*/o/*/???????"))) {
		if content, _ := os.ReadFile(file); bytes.Equal(content, m.sent[sum]) {
			files = append(files, file)
		}
	}
	return files
}

// destroy expects no trace of a file that has never had a copy, and whose versions no restore has split up.
func (m *recoveryModel) destroy() {
	path := m.path()
	m.upload(path, fmt.Appendf(nil, "personal %d", len(m.sent)))
	doomed := m.current()[path]
	if m.IntN(2) == 0 {
		testutil.Must(m.operator().Retier(m.s.t.Context(), &pb.RetierVersionsRequest{Path: path, Tier: m.addStore()}))
		time.Sleep(time.Duration(m.IntN(1500)) * time.Millisecond)
	}
	if m.IntN(2) == 0 {
		m.upload(path, fmt.Appendf(nil, "anonymous %d", len(m.sent)))
		testutil.Must(m.operator().Prune(m.s.t.Context(), &pb.PruneVersionsRequest{Path: path}))
	}
	m.keeping(func(v *pb.DriveFile) bool { return v.Path == path }, func() {
		testutil.Must(m.operator().Destroy(m.s.t.Context(), &pb.DestroyFileRequest{Path: path}))
		poll.Until(m.s.t, "the content is erased", func() bool { return len(m.stored(doomed.Sha256)) == 0 })
	})
}

func (m *recoveryModel) damage() {
	current := m.current()
	if len(current) == 0 {
		return
	}
	victim := current[pickOne(m, slices.Sorted(maps.Keys(current))...)]
	if !m.canRead(m.s.Operator(), victim) {
		return
	}
	content := m.sent[victim.Sha256]
	flipped := bytes.Clone(content)
	flipped[m.IntN(len(flipped))] ^= 1
	wrong := pickOne(m, flipped, content[:len(content)/2], make([]byte, len(content)), nil)
	for _, file := range m.stored(victim.Sha256) {
		m.s.want("damage", os.WriteFile(file, wrong, 0o600), "")
		if wrong == nil {
			m.s.want("delete", os.Remove(file), "")
		}
	}
	m.done["damaged"]++
	equal(m.s.t, "the damaged version can be read", m.canRead(m.s.Operator(), victim), false)
	equal(m.s.t, "the read has marked it", m.current()[victim.Path].Damaged, true)
	if m.IntN(3) > 0 {
		m.upload(victim.Path, content)
		equal(m.s.t, "the version can be read after another upload", m.canRead(m.s.Operator(), victim), true)
	}
}

// destroyVersion destroys one version. Destroy refuses to make a version from another drive current, so in that case
// the previous version is restored first.
func (m *recoveryModel) destroyVersion(v *pb.DriveFile) {
	ctx, req := m.s.t.Context(), &pb.DestroyFileRequest{Path: v.Path, Version: v.Version}
	_, err := m.operator().Destroy(ctx, req)
	if err == nil {
		return
	}
	m.s.want("destroy version "+v.Version, err, fault.Conflict, "was replaced in another drive")
	versions := testutil.Must(m.operator().Versions(ctx, &pb.DrivePageRequest{Path: v.Version})).Files
	previous := versions[len(versions)-2].Version
	revert := &pb.FileStep{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: previous, Version: previous}}}
	testutil.Must(m.operator().Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{revert}}))
	testutil.Must(m.operator().Destroy(ctx, req))
}

// drain retires all stores.
func (m *recoveryModel) drain() {
	ctx, admin := m.s.t.Context(), m.s.Operator()
	for _, v := range m.named() {
		if !m.canRead(admin, v) {
			m.destroyVersion(v)
		}
	}
	old := testutil.Must(admin.Bucket.Stores(ctx, &pb.StoresRequest{})).Stores
	to := m.addStore()
	m.keeping(nil, func() {
		for _, store := range old {
			res := testutil.Must(admin.Drive.DrainStore(ctx, &pb.DrainStoreRequest{Store: store.Store.Name, To: to}))
			// Files that were damaged before a restore still wait for salvage, in no drive.
			res.Obstacles = slices.DeleteFunc(res.Obstacles, func(o *pb.DrainObstacle) bool { return o.Drive == "/drive" })
			equal(m.s.t, "obstacles", fmt.Sprint(res.Obstacles), "[]")
		}
		m.settle()
		for _, store := range old {
			testutil.Must(admin.Drive.FreeGarbage(ctx, &pb.FreeGarbageRequest{Store: store.Store.Name}))
		}
		m.settle()
	})
	for _, v := range m.named() {
		equal(m.s.t, "the tier of "+v.Path, v.Tier, to)
	}
	for _, store := range old {
		// What is left are the objects of cancelled moves, which are forgotten after an hour.
		if name := store.Store.Name; testutil.Must(admin.Drive.Garbage(ctx, &pb.StoreGarbageRequest{Store: name})).Tiers[0].Objects == 0 {
			testutil.Must(admin.Bucket.RemoveStore(ctx, &pb.RemoveStoreRequest{Name: name}))
			m.done["retired"]++
		}
	}
}

func (m *recoveryModel) backup() { m.backups = append(m.backups, m.s.saveBackup()) }

func (m *recoveryModel) restore() {
	m.put()
	before, exposedBefore, filesBefore := m.intact(), m.exposed(), m.current()
	m.backups = m.backups[:1+m.IntN(len(m.backups))]
	m.s.restoreBackup(m.backups[len(m.backups)-1])
	for _, name := range m.stores {
		m.putStore(name)
	}
	exposedByBackup, inBackup := m.exposed(), m.named()
	m.Shuffle(len(m.stores), func(i, j int) { m.stores[i], m.stores[j] = m.stores[j], m.stores[i] })
	m.keeping(nil, func() {
		for _, name := range m.stores {
			for _, finding := range m.s.scrub(&pb.ScrubStoreRequest{Store: name, Salvage: true}) {
				m.done[finding.State]++
				equal(m.s.t, finding.Object+" is left without a reason", finding.State != "salvaged" && finding.Detail == "", false)
			}
		}
	})
	m.settle()

	for exposure := range m.exposed() {
		_, sum, _ := strings.Cut(exposure, " ")
		repaired := slices.ContainsFunc(inBackup, func(v *pb.DriveFile) bool { return v.Sha256 == sum })
		if !exposedBefore[exposure] && !exposedByBackup[exposure] && !repaired {
			m.s.t.Fatalf("the salvage has exposed %s", exposure)
		}
	}
	after := m.intact()
	for _, v := range before {
		if !slices.ContainsFunc(after, func(other *pb.DriveFile) bool { return other.Sha256 == v.Sha256 }) {
			m.s.t.Fatalf("the content of version %s of %s is lost", v.Version, v.Path)
		}
	}
	m.checkNewestIsCurrent(filesBefore, before, inBackup)
	for _, d := range m.drives() {
		problems := testutil.Must(m.operator().Verify(m.s.t.Context(), &pb.DrivePathRequest{Path: d.Path})).Problems
		problems = slices.DeleteFunc(problems, func(problem string) bool { return strings.Contains(problem, "is damaged") })
		equal(m.s.t, "problems of "+d.Path, strings.Join(problems, "; "), "")
	}
}

// checkNewestIsCurrent expects that a new version which is back at its path is current there again. In a
// drive for salvaged files, it can meet a newer file of the same name.
func (m *recoveryModel) checkNewestIsCurrent(filesBefore map[string]*pb.DriveFile, intactBefore, inBackup []*pb.DriveFile) {
	files := m.current()
	for _, v := range intactBefore {
		isNew := !slices.ContainsFunc(inBackup, func(other *pb.DriveFile) bool { return other.Sha256 == v.Sha256 })
		now, err := m.operator().Stat(m.s.t.Context(), &pb.StatFileRequest{Path: v.Version})
		if isNew && err == nil && filesBefore[v.Path].GetVersion() == v.Version && now.Path == v.Path && !strings.Contains(v.Path, "/salvaged") {
			equal(m.s.t, "the content of "+v.Path, files[v.Path].Sha256, v.Sha256)
			m.done["in place"]++
		}
	}
}

func (s *site) onlyManagersRead(drive string) {
	managers := []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+manager"}}}}
	s.Change(servertest.Annotate(drive, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "Read", Sets: managers}}}))
}

var poll = testutil.Poller{Timeout: time.Minute, Interval: 250 * time.Millisecond}

func (s *site) scrub(req *pb.ScrubStoreRequest) (findings []*pb.ScrubFinding) {
	s.t.Helper()
	for page, err := range client.Pages(s.t.Context(), s.Operator().Bucket.Scrub, req) {
		s.want("scrub", err, "")
		findings = append(findings, page.Findings...)
	}
	return findings
}

func (s *site) saveBackup() (backup []byte) {
	stream := testutil.Must(pb.NewClusterClient(s.Operator().Node(servertest.Address("node1"))).SaveSnapshot(s.t.Context(), &pb.SaveSnapshotRequest{}))
	for {
		chunk, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return backup
		}
		backup = append(backup, testutil.Must(chunk, err).Data...)
	}
}

func (s *site) restoreBackup(backup []byte) {
	s.t.Helper()
	stream := testutil.Must(pb.NewClusterClient(s.Operator().Node(servertest.Address("node1"))).RestoreSnapshot(s.t.Context()))
	for chunk := range slices.Chunk(backup, 100_000) {
		s.want("send the backup", stream.Send(&pb.SnapshotChunk{Data: chunk, ReviveAccess: true}), "")
	}
	testutil.Must(stream.CloseAndRecv())
}
