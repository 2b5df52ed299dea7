package drive

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// DrainStore moves all data out of a store, one page per call. It first changes the tier of the drives, and then
// moves the versions. It visits them in object order, which renames cannot change.
var DrainStore = command.Since(4, command.Define(&Commands, "drive.drain_store", mayDrainStore, drainStore))

// maxObstacles is the number of obstacles at which a page ends.
const maxObstacles = 20

func mayDrainStore(r kv.Reader, req *pb.DrainStoreRequest) ([]command.Need, error) {
	if req.Cancel == (req.To != "") {
		return nil, fault.Invalid.New("a destination tier is required to start a drain, and not allowed when cancelling one")
	}
	return bucket.AdminNeeds(r), nil
}

func checkNotDraining(tx *command.Tx, tier string) error {
	if tx.Format < 4 {
		return nil
	}
	if store, _, _ := bucket.TierNamed(tx, tier); slices.Contains(store.Draining, tier) {
		return fault.Conflict.New("tier %s is being drained, and does not accept new drives or files", tier).With("tier", tier)
	}
	return nil
}

// isRetired reports whether a tier is being drained, or has been removed with its store.
func isRetired(tx *command.Tx, tier string) bool {
	if tx.Format < 4 {
		return false
	}
	store, _, exists := bucket.TierNamed(tx, tier)
	return !exists || slices.Contains(store.Draining, tier)
}

// drain holds the state of one DrainStore call.
type drain struct {
	tx    *command.Tx
	tiers []string
	to    string
	res   *pb.DrainStoreResponse
	// blocked has the drive id of each entry of res.Obstacles, in which the drive's name may be hidden.
	blocked []command.ID
	steps   int
}

func drainStore(tx *command.Tx, req *pb.DrainStoreRequest) (*pb.DrainStoreResponse, error) {
	store, err := bucket.FindStore(tx, req.Store)
	if err != nil {
		return nil, err
	}
	dr := &drain{tx: tx, tiers: store.TierNames(), to: req.To, res: &pb.DrainStoreResponse{Index: tx.Index}}
	if req.Tier != "" {
		if !slices.Contains(dr.tiers, req.Tier) {
			return nil, fault.NotFound.New("store %s has no tier %s", store.Name, fault.Quote(req.Tier))
		}
		dr.tiers = []string{req.Tier}
	}
	isOpen := func(tier string) bool { return !slices.Contains(store.Draining, tier) }
	details := "tiers=" + strings.Join(dr.tiers, ",")
	switch {
	case len(dr.tiers) == 0:
		return nil, fault.Conflict.New("store %s holds no drives", store.Name)
	case req.Cancel:
		bucket.CancelDrain(tx, store, dr.tiers)
		tx.Note(noteOnStorage("cancel the drain of store "+store.Name, details))
		return dr.res, nil
	case req.Cursor == "":
		if err := bucket.StartDrain(tx, store, dr.tiers, req.To); err != nil {
			return nil, err
		}
		tx.Note(noteOnStorage("drain store "+store.Name, details+" to="+req.To))
		dr.noteLostVersions()
	case slices.ContainsFunc(dr.tiers, isOpen):
		return nil, fault.Conflict.New("the drain of store %s was cancelled", store.Name)
	}
	object, id, ok := parseDrainCursor(req.Cursor)
	if !ok {
		return nil, command.BadCursor(req.Cursor)
	}
	if object == 0 {
		if !dr.moveDrives(id) {
			return dr.res, nil
		}
		object, id = 1, none
	}
	dr.moveObjects(object, id)
	return dr.res, nil
}

// parseDrainCursor parses OBJECT-ID. While drives are being moved, object is 0 and id is the next drive.
// Afterwards, id is the last visited version of the object.
func parseDrainCursor(cursor string) (object uint64, id command.ID, ok bool) {
	if cursor == "" {
		return 0, none, true
	}
	number, rest, _ := strings.Cut(cursor, "-")
	object, badNumber := strconv.ParseUint(number, 10, 64)
	id, badID := parseOptionalID("cursor", rest)
	return object, id, badNumber == nil && badID == nil
}

// takeStep reports whether the page has room for another step. If not, it sets the cursor to the given position.
func (dr *drain) takeStep(object uint64, id command.ID) bool {
	if dr.steps >= maxScanned || len(dr.res.Obstacles) >= maxObstacles || dr.steps > 1 && dr.tx.StepDone() {
		dr.res.Cursor = fmt.Sprintf("%d-%s", object, idText(id))
		return false
	}
	dr.steps++
	return true
}

// moveDrives changes the tier of the affected drives, starting at an id. It returns false if the page is full.
func (dr *drain) moveDrives(from command.ID) (finished bool) {
	for {
		batch := firstN(drives.From(dr.tx, from), walkBatch)
		for _, d := range batch {
			if !dr.takeStep(0, d.root) {
				return false
			}
			if slices.Contains(dr.tiers, d.tier) {
				dr.moveDrive(d)
			}
			from = command.ID{Index: d.root.Index, Counter: d.root.Counter + 1}
		}
		if len(batch) < walkBatch {
			return true
		}
	}
}

// moveDrive changes the tier for a drive's new files. A prepaid term keeps its price.
func (dr *drain) moveDrive(d drive) {
	err := dr.tx.Step(func() error {
		if err := d.changeTier(dr.tx, dr.to); err != nil {
			return err
		}
		e := newEdit(dr.tx)
		e.update(d.root, func(stored *drive) { *stored = d })
		return e.finish()
	})
	if err != nil {
		dr.noteObstacle(&d, 0, err)
		return
	}
	dr.res.Drives++
}

// moveObjects schedules moves for the objects in the drained tiers, from a cursor position until the page is full.
func (dr *drain) moveObjects(from uint64, after command.ID) {
	for {
		batch := firstN(Objects(dr.tx, from), walkBatch)
		for _, o := range batch {
			if o.Number != from {
				after = none
			}
			if !dr.takeStep(o.Number, after) {
				return
			}
			if slices.Contains(dr.tiers, o.Tier) && !dr.moveObject(&o, after) {
				return
			}
			from, after = o.Number+1, none
		}
		if len(batch) < walkBatch {
			return
		}
	}
}

func (dr *drain) moveObject(o *Object, after command.ID) (finished bool) {
	if o.State == Incoming {
		dr.redirectIncoming(o)
	}
	for o.State == Live {
		batch := firstN(versionsByObject.Scan(dr.tx, kv.Uint64Key(o.Number), after, false), walkBatch)
		for _, v := range batch {
			if !dr.takeStep(o.Number, after) {
				return false
			}
			dr.moveVersion(o, v.id)
			after = v.id
		}
		if len(batch) < walkBatch {
			break
		}
	}
	return true
}

// redirectIncoming handles an object that is still being written to a drained tier. A move between tiers is
// redirected to the destination tier. A user's upload is only counted.
func (dr *drain) redirectIncoming(o *Object) {
	targets := firstN(staleObjectsByNumber.Scan(dr.tx, kv.Uint64Key(o.Number), nil, false), 1)
	if len(targets) == 0 {
		dr.res.Uploads++
		return
	}
	if move, ok := pendingMove(dr.tx, targets[0].version); ok && move.Object == o.Number {
		source, _ := FindObject(dr.tx, move.Source)
		dr.moveVersion(&source, move.moves)
	}
}

// noteLostVersions reports lost versions in the drained tiers as an obstacle, because they would disappear with the
// store.
func (dr *drain) noteLostVersions() {
	var count uint64
	rows := firstN(lostVersions.All(dr.tx), maxScanned)
	for _, lost := range rows {
		if slices.Contains(dr.tiers, lost.tier) {
			count++
		}
	}
	if count > 0 || len(rows) == maxScanned { // unread rows may also be in these tiers
		dr.blocked = append(dr.blocked, none)
		dr.res.Obstacles = append(dr.res.Obstacles, &pb.DrainObstacle{
			Drive: string(tree.Drives), Versions: count, Reason: "they are newer than a restored backup: run acquired drive salvage, or scrub with --delete-unknown",
		})
	}
}

// moveVersion schedules the move of one version, or records why it cannot be moved.
func (dr *drain) moveVersion(o *Object, id command.ID) {
	v, chain, d, ok := findVersion(dr.tx, id)
	if !ok {
		return
	}
	pending, isPending := pendingMove(dr.tx, id)
	var err error
	switch {
	case o.Damage != "":
		err = fault.Conflict.New(`version %s is damaged (%s): after a restore, "acquired drive salvage" may recover it; "acquired drive scrub" lists the files to upload again or destroy`, id, o.Damage)
	case !isPending || checkNotDraining(dr.tx, pending.Tier) != nil:
		err = dr.tx.Step(func() error {
			e := newEdit(dr.tx)
			e.paidUpDrive = d.root // skip the check: an unpaid bill must not keep hardware in service
			if err := e.moveVersion(&d, d.pathOf(chain), &v, dr.to); err != nil {
				return err
			}
			return e.finish()
		})
	case pending.Problem != "":
		err = fault.Conflict.New("the move of version %s is waiting: %s", id, pending.Problem)
	}
	if err != nil {
		dr.noteObstacle(&d, 1, err)
		return
	}
	dr.res.Versions++
}

// noteObstacle adds versions to a drive's obstacle in the response. Only a drive's first error is reported.
func (dr *drain) noteObstacle(d *drive, versions uint64, err error) {
	if i := slices.Index(dr.blocked, d.root); i >= 0 {
		dr.res.Obstacles[i].Versions += versions
		return
	}
	names := acl.NamesFor(dr.tx, &dr.tx.Caller, dr.tx.Time)
	if refusal, ok := fault.AtFormat(err, dr.tx.Format).(*fault.Fault); ok {
		err = names.Refusal(refusal)
	}
	dr.blocked = append(dr.blocked, d.root)
	dr.res.Obstacles = append(dr.res.Obstacles, &pb.DrainObstacle{Drive: names.Of(d.path), Versions: versions, Reason: err.Error()})
}
