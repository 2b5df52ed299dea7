package drive

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// ListGarbage counts the objects and bytes that are waiting for deletion in each tier, one page per call.
var ListGarbage = command.DefineQuery(&Commands, "drive.garbage",
	func(r kv.Reader, _ *pb.StoreGarbageRequest) ([]command.Need, error) { return bucket.AdminNeeds(r), nil }, listGarbage)

// FreeGarbage ends the grace period of a store's garbage, a page at a time.
var FreeGarbage = command.Since(4, command.Essential(command.Define(&Commands, "drive.free_garbage",
	func(r kv.Reader, _ *pb.FreeGarbageRequest) ([]command.Need, error) { return bucket.AdminNeeds(r), nil }, freeGarbage)))

// neverFinished reports whether the object's upload or move was never completed, so it never belonged to a file.
func (o *Object) neverFinished() bool { return o.SHA256 == [sha256.Size]byte{} }

// endGrace ends the grace period of a condemned object, so that it is deleted now. If a write to it may still be in
// flight, it is deleted a second time when no such write can remain.
func (o *Object) endGrace(tx *command.Tx) {
	if o.DeleteAt <= tx.Time {
		return
	}
	garbage.Delete(tx.Tx, garbageKey{o.DeleteAt, o.Number})
	if !o.neverFinished() {
		o.condemn(tx, 0)
		return
	}
	garbage.Put(tx.Tx, Garbage{Due: tx.Time, Object: o.Number, Tier: o.Tier, Early: true})
	o.condemn(tx, min(o.DeleteAt-tx.Time, lateUploadWindow+1))
}

// garbagePage reads up to limit garbage rows, and returns their condemned objects and the next cursor.
func garbagePage(r kv.Reader, cursor string, limit int) (page []Object, next string, err error) {
	var from garbageKey
	if cursor != "" {
		due, object, _ := strings.Cut(cursor, "-")
		var badDue, badObject error
		from.due, badDue = strconv.ParseInt(due, 10, 64)
		from.object, badObject = strconv.ParseUint(object, 10, 64)
		if badDue != nil || badObject != nil {
			return nil, "", command.BadCursor(cursor)
		}
	}
	for i, g := range firstN(garbage.From(r, from), limit+1) {
		if i == limit {
			return page, fmt.Sprintf("%d-%d", g.Due, g.Object), nil
		}
		if !g.Parts && !g.Early {
			page = append(page, mustObject(r, g.Object))
		}
	}
	return page, "", nil
}

func listGarbage(v *command.ReadView, req *pb.StoreGarbageRequest) (*pb.StoreGarbageResponse, error) {
	stores := bucket.Stores(v)
	if req.Store != "" {
		store, err := bucket.FindStore(v, req.Store)
		if err != nil {
			return nil, err
		}
		stores = []bucket.Store{store}
	}
	page, next, err := garbagePage(v, req.Cursor, maxScanned)
	if err != nil {
		return nil, err
	}
	res := &pb.StoreGarbageResponse{Cursor: next}
	sums := make(map[string]*pb.TierGarbage)
	for _, store := range stores {
		for _, tier := range store.TierNames() {
			sums[tier] = &pb.TierGarbage{Store: store.Name, Tier: tier}
			res.Tiers = append(res.Tiers, sums[tier])
		}
	}
	for _, o := range page {
		if sum := sums[o.Tier]; sum != nil {
			sum.Objects++
			sum.Bytes += o.Size
			if o.DeleteAt < heldDue {
				sum.LastDueUnixNanos = o.DeleteAt
			}
		}
	}
	return res, nil
}

func freeGarbage(tx *command.Tx, req *pb.FreeGarbageRequest) (*pb.FreeGarbageResponse, error) {
	store, err := bucket.FindStore(tx, req.Store)
	if err != nil {
		return nil, err
	}
	page, next, err := garbagePage(tx, req.Cursor, MaxBatch)
	if err != nil {
		return nil, err
	}
	res := &pb.FreeGarbageResponse{Index: tx.Index, Cursor: next}
	tiers := store.TierNames()
	for _, o := range page {
		earliest := tx.Time
		if o.neverFinished() {
			earliest += lateUploadWindow + 1
		}
		awaitsSalvage := lostVersions.Ref(tx, kv.Uint64Key(o.Number)) != nil
		if o.DeleteAt > earliest && !awaitsSalvage && slices.Contains(tiers, o.Tier) {
			o.endGrace(tx)
			res.Objects++
			res.Bytes += o.Size
		}
	}
	if res.Objects > 0 {
		tx.Note(noteOnStorage("free the garbage of store "+store.Name, fmt.Sprintf("objects=%d bytes=%d", res.Objects, res.Bytes)))
	}
	return res, nil
}

func noteOnStorage(what, details string) *command.Note {
	note := command.NoteOn("", string(bucket.Resource))
	note.What, note.Details = what, details
	return note
}
