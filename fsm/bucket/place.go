package bucket

import (
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Placement maps a dataset to the store, bucket and prefix that hold its objects.
type Placement struct {
	dataset               tree.Ref
	Store, Bucket, Prefix string
	// CurrentOnly excludes older object versions and tags from temporary keys. It is set for datasets that were
	// placed in format 3, whose keys never covered them.
	CurrentOnly bool
}

func (p *Placement) fields(f kv.Fields) kv.Fields {
	f = f.With(p.dataset.Fields).Text(&p.Store, &p.Bucket, &p.Prefix)
	if f.End(!p.CurrentOnly) {
		return f
	}
	return f.Bool(&p.CurrentOnly)
}

// currentOnlyFormat is the first format in which a placement of format 3 keeps the scope of its keys.
const currentOnlyFormat = 5

func markFormat3Placements(tx *command.Tx) {
	for _, p := range slices.Collect(placements.All(tx)) {
		p.CurrentOnly = true
		placements.Put(tx.Tx, p)
	}
}

// locationKey returns the key of a placement. A prefix sorts directly before the prefixes that it contains.
func locationKey(store, bucket, prefix string) kv.StringKey {
	return kv.StringKey(store + "/" + bucket + "/" + prefix)
}

func (p Placement) key() kv.StringKey { return locationKey(p.Store, p.Bucket, p.Prefix) }

var (
	placements = kv.NewTable(&Schema, "bucket/placement", (*Placement).fields, Placement.key, 0)
	byDataset  = kv.NewUnique(&Schema, placements, "bucket/placement-by-dataset", func(p Placement) kv.Uint64Key { return kv.Uint64Key(p.dataset.NodeID) })
)

// firstPlacementWithin returns the first placement whose key starts with start, or nil.
func firstPlacementWithin(r kv.Reader, start kv.StringKey) *Placement {
	for p := range placements.Between(r, start, start+"\xff") {
		return &p
	}
	return nil
}

func hasPlacements(r kv.Reader, store string) bool {
	return firstPlacementWithin(r, kv.StringKey(store+"/")) != nil
}

// findOverlap returns a placement in the store that contains the prefix or is inside it, or nil.
func findOverlap(r kv.Reader, store, bucket, prefix string) *Placement {
	for end := range len(prefix) {
		if end == 0 || prefix[end-1] == '/' {
			if p, ok := placements.Get(r, locationKey(store, bucket, prefix[:end])); ok {
				return &p
			}
		}
	}
	return firstPlacementWithin(r, locationKey(store, bucket, prefix))
}

// HasDatasetAt reports whether a dataset of the store overlaps a prefix.
func HasDatasetAt(r kv.Reader, store, bucket, prefix string) bool {
	return findOverlap(r, store, bucket, prefix) != nil
}

// checkOutsideDatasets rejects a prefix that overlaps a dataset on the same S3 service, because a key for one would
// also give access to the other.
func checkOutsideDatasets(r kv.Reader, s *Store, bucket, prefix string) error {
	for other := range stores.All(r) {
		if other.Name != s.Name && !s.sameService(&other) {
			continue
		}
		if p := findOverlap(r, other.Name, bucket, prefix); p != nil {
			return fault.Conflict.New("s3://%s/%s overlaps the dataset %s", bucket, prefix, p.dataset.Current(r))
		}
	}
	return nil
}

func parseDataset(text string) (path.Path, error) {
	p, err := path.Parse(text)
	if err == nil && (!tree.Data.Covers(p) || p == tree.Data) {
		err = fault.Invalid.New("a dataset's path must be below %s, but %s is not", tree.Data, p)
	}
	return p, err
}

func placementOf(r kv.Reader, p path.Path) (Placement, error) {
	n := tree.Find(r, p)
	if n == nil {
		return Placement{}, command.NotFound(p)
	}
	placement, ok := byDataset.Find(r, kv.Uint64Key(n.NodeID))
	if !ok {
		return Placement{}, fault.Conflict.New("%s is not placed in a bucket: an admin can do that with `acquired drive place`", p).With("path", string(p))
	}
	return placement, nil
}

func removePlacement(tx *command.Tx, p path.Path) {
	if !tree.Data.Covers(p) {
		return
	}
	if placement, err := placementOf(tx, p); err == nil {
		placements.Delete(tx.Tx, placement.key())
	}
}

// Place maps a dataset to a prefix. It requires Admin on both the dataset and storage. Otherwise, any admin of a
// dataset could point it at any bucket.
var Place = command.Since(3, command.Audited(command.Define(&Commands, "bucket.place", mayPlace, placeDataset),
	func(req *pb.PlaceDatasetRequest) *command.Note {
		note := command.NoteOn("place", req.Path)
		note.Details = "s3://" + req.Bucket + "/" + req.Prefix + " in store " + req.Store
		return note
	}))

func mayPlace(r kv.Reader, req *pb.PlaceDatasetRequest) ([]command.Need, error) {
	p, err := parseDataset(req.Path)
	if err != nil {
		return nil, err
	}
	if err := checkName("store", req.Store); err != nil {
		return nil, err
	}
	needs := append([]command.Need{{Operation: command.Admin, Path: p}}, adminNeeds(r)...)
	return needs, checkLocation(req.Bucket, req.Prefix)
}

func placeDataset(tx *command.Tx, req *pb.PlaceDatasetRequest) (*pb.PlaceDatasetResponse, error) {
	p, _ := parseDataset(req.Path)
	n := tree.Find(tx, p)
	s, ok := StoreNamed(tx, req.Store)
	switch {
	case n == nil:
		return nil, command.NotFound(p)
	case n.Kind != tree.Leaf:
		return nil, fault.Conflict.New("cannot place %s in a bucket: it is a directory, not a dataset", p)
	case !ok:
		return nil, errNoStore(req.Store)
	case s.Folder:
		return nil, fault.Conflict.New("store %s is a folder, and datasets require an S3 store", s.Name)
	}
	var previous Placement
	if tx.Format >= currentOnlyFormat { // keep CurrentOnly: repeating the command must not widen the keys
		previous, _ = placementOf(tx, p)
	}
	if command.MustRepeatSettings(tx.Format, req.Replace) { // without its prefix, the dataset is the whole bucket
		stored := &pb.PlaceDatasetRequest{Prefix: previous.Prefix}
		if err := command.CheckNothingLeftOut("dataset "+string(p), stored, req); err != nil {
			return nil, err
		}
	}
	removePlacement(tx, p)
	if err := checkOutsideDrives(Stores(tx), &s, req.Bucket, req.Prefix); err != nil {
		return nil, err
	}
	if err := checkOutsideDatasets(tx, &s, req.Bucket, req.Prefix); err != nil {
		return nil, err
	}
	placements.Put(tx.Tx, Placement{
		dataset: tree.RefTo(tx, p), Store: s.Name, Bucket: req.Bucket, Prefix: req.Prefix, CurrentOnly: previous.CurrentOnly,
	})
	return &pb.PlaceDatasetResponse{Index: tx.Index}, nil
}

// Unplace removes the placement of a dataset.
var Unplace = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "bucket.unplace", mayUnplace, unplaceDataset)),
	func(req *pb.UnplaceDatasetRequest) *command.Note { return command.NoteOn("unplace", req.Path) }))

func mayUnplace(_ kv.Reader, req *pb.UnplaceDatasetRequest) ([]command.Need, error) {
	p, err := parseDataset(req.Path)
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func unplaceDataset(tx *command.Tx, req *pb.UnplaceDatasetRequest) (*pb.PlaceDatasetResponse, error) {
	p, _ := parseDataset(req.Path)
	if _, err := placementOf(tx, p); err != nil {
		return nil, err
	}
	removePlacement(tx, p)
	return &pb.PlaceDatasetResponse{Index: tx.Index}, nil
}

// ListPlacements lists placed datasets in the order of the tree.
var ListPlacements = command.DefineQuery(&Commands, "bucket.placements", command.Public, listPlacements)

func listPlacements(v *command.ReadView, req *pb.PlacementsRequest) (*pb.PlacementsResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	var after path.Path
	if req.Cursor != "" {
		if after, err = parseDataset(req.Cursor); err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	res := &pb.PlacementsResponse{}
	mayList := acl.MayOne(v, &v.Caller, v.Time, command.Read, command.Admin)
	for n := range tree.DescendantsBut(v, tree.Data, after, acl.BarrenFor(v, command.View)) {
		p, ok := byDataset.Find(v, kv.Uint64Key(n.NodeID))
		if !ok || !mayList(n.Path) {
			continue
		}
		if len(res.Placements) == limit {
			res.Cursor = res.Placements[limit-1].Path
			break
		}
		res.Placements = append(res.Placements, &pb.DatasetPlacement{Path: string(n.Path), Store: p.Store, Bucket: p.Bucket, Prefix: p.Prefix})
	}
	return res, nil
}

// maxKeyBytes is S3's limit on the length of an object key.
const maxKeyBytes = 1024

// Key returns the S3 key of an object of the dataset.
func (p Placement) Key(name string) (string, error) {
	return p.Prefix + name, checkObjectName("object name", name, maxKeyBytes-len(p.Prefix))
}

// KeyPrefix is like Key for a name prefix, which may be empty or end in a slash.
func (p Placement) KeyPrefix(start string) (string, error) {
	if start == "" {
		return p.Prefix, nil
	}
	_, err := p.Key(strings.TrimSuffix(start, "/"))
	return p.Prefix + start, err
}
