package bucket

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	maxStores   = 64
	maxTiers    = 4 // of one store
	maxWarnings = 16
)

// Store is a folder or an S3 service. Its fields are those of [pb.StoreSettings] and
// [pb.StoreFeatures], with defaults filled in and durations in nanoseconds.
type Store struct {
	Name   string
	Folder bool

	Endpoint, PublicEndpoint, STSEndpoint string
	Region, RoleARN, AccessKeyID          string
	SealedSecret                          []byte
	Bucket, Prefix                        string

	// Tiers is empty if the store only serves datasets.
	Tiers              []Tier
	Encrypt            bool
	KMSKey             string
	Grace, URLLifetime int64

	LendsKeys, DirectUploads, BlockCopies, MD5Only bool
	Warnings                                       []string

	// Owner must match the owner in the store's marker object. Otherwise the cluster may only read from the store.
	Owner string
	// Created and Version are the log indexes at which the store was registered and last updated.
	Created, Version uint64

	// Draining lists the tiers that are being emptied, and accept no new drives or moves.
	Draining []string
	// Default is set if a drain has made one of this store's tiers the cluster's default tier.
	Default string
}

// Tier is a storage class of a store.
type Tier struct {
	Name, Class string
	// Wait is how long restoring an archived object takes, in nanoseconds.
	Wait int64
}

func (t *Tier) fields(f kv.Fields) kv.Fields { return f.Text(&t.Name, &t.Class).Int(&t.Wait) }

func (s *Store) fields(f kv.Fields) kv.Fields {
	f = f.Text(&s.Name).Bool(&s.Folder).Text(&s.Endpoint, &s.PublicEndpoint, &s.STSEndpoint, &s.Region, &s.RoleARN, &s.AccessKeyID)
	f = kv.List(f.Bytes(&s.SealedSecret).Text(&s.Bucket, &s.Prefix), &s.Tiers, maxTiers, (*Tier).fields)
	f = f.Bool(&s.Encrypt).Text(&s.KMSKey).Int(&s.Grace, &s.URLLifetime)
	f = f.Bool(&s.LendsKeys).Bool(&s.DirectUploads).Bool(&s.BlockCopies).Bool(&s.MD5Only).Texts(&s.Warnings, maxWarnings)
	f = f.Text(&s.Owner).Uint(&s.Created, &s.Version)
	if f.End(len(s.Draining) == 0 && s.Default == "") {
		return f
	}
	return f.Texts(&s.Draining, maxTiers).Text(&s.Default)
}

var stores = kv.NewTable(&Schema, "bucket/store", (*Store).fields, func(s Store) kv.StringKey { return kv.StringKey(s.Name) }, kv.Resident)

// StoreNamed looks up a store.
func StoreNamed(r kv.Reader, name string) (Store, bool) {
	if checkName("store", name) != nil {
		return Store{}, false
	}
	return stores.Get(r, kv.StringKey(name))
}

// Stores returns all stores, ordered by name.
func Stores(r kv.Reader) []Store { return slices.Collect(stores.All(r)) }

// TierNamed looks up a tier and its store.
func TierNamed(r kv.Reader, name string) (Store, Tier, bool) {
	for s := range stores.All(r) {
		if t, ok := s.findTier(name); ok {
			return s, t, true
		}
	}
	return Store{}, Tier{}, false
}

// DefaultTier returns the tier that a drain has made the default, or else the first tier of the oldest store.
func DefaultTier(r kv.Reader) (Tier, bool) {
	all := slices.DeleteFunc(Stores(r), func(s Store) bool { return len(s.Tiers) == 0 })
	if len(all) == 0 {
		return Tier{}, false
	}
	for _, s := range all {
		if t, ok := s.findTier(s.Default); ok {
			return t, true
		}
	}
	return slices.MinFunc(all, func(a, b Store) int { return cmp.Compare(a.Created, b.Created) }).Tiers[0], true
}

func (s *Store) findTier(name string) (Tier, bool) {
	if i := slices.IndexFunc(s.Tiers, func(t Tier) bool { return t.Name == name }); i >= 0 {
		return s.Tiers[i], true
	}
	return Tier{}, false
}

// InUse reports whether a drive or a file is in one of the store's tiers.
func (s *Store) InUse(r kv.Reader, hooks []command.Hooks) bool {
	return slices.ContainsFunc(s.Tiers, func(t Tier) bool { return tierInUse(r, hooks, t.Name) })
}

func tierInUse(r kv.Reader, hooks []command.Hooks, tier string) bool {
	return slices.ContainsFunc(hooks, func(h command.Hooks) bool { return h.TierInUse != nil && h.TierInUse(r, tier) })
}

// sameService reports whether two stores share an address, and therefore their buckets.
func (s *Store) sameService(other *Store) bool {
	return !s.Folder && (s.Endpoint == other.Endpoint || s.PublicEndpoint == other.PublicEndpoint ||
		s.Endpoint == other.PublicEndpoint || s.PublicEndpoint == other.Endpoint)
}

// checkOutsideDrives rejects a prefix that overlaps the prefix where a store on the same S3 service as s keeps drives.
func checkOutsideDrives(others []Store, s *Store, bucket, prefix string) error {
	for _, other := range others {
		overlaps := strings.HasPrefix(prefix, other.Prefix) || strings.HasPrefix(other.Prefix, prefix)
		if s.sameService(&other) && other.Bucket == bucket && overlaps {
			return fault.Conflict.New("s3://%s/%s overlaps s3://%s/%s, where store %s keeps drives", bucket, prefix, bucket, other.Prefix, other.Name)
		}
	}
	return nil
}

// RecordStore registers a store that the leader has tested.
var RecordStore = command.Since(3, command.Audited(command.Define(&Commands, "bucket.record_store", mayRecordStore, recordStore),
	func(req *statev1.RecordStoreRequest) *command.Note {
		s := req.GetStore()
		note := storageNote("put store " + s.GetName())
		note.Details = strings.Join(strings.Fields(s.GetEndpoint()+" "+s.GetBucket()+" "+s.GetPrefix()), " ")
		return note
	}))

func storageNote(what string) *command.Note {
	note := command.NoteOn("", string(Resource))
	note.What = what
	return note
}

func mayRecordStore(r kv.Reader, req *statev1.RecordStoreRequest) ([]command.Need, error) {
	_, err := ParseStore(req.Store)
	return adminNeeds(r), err
}

func recordStore(tx *command.Tx, req *statev1.RecordStoreRequest) (*pb.PutStoreResponse, error) {
	s, _ := ParseStore(req.Store)
	if err := CheckStore(tx, tx.Hooks, &s); err != nil {
		return nil, err
	}
	features := req.GetFeatures()
	s.LendsKeys, s.DirectUploads = features.GetLendsKeys(), features.GetDirectUploads()
	s.BlockCopies, s.MD5Only = features.GetBlockCopies(), features.GetMd5Only()
	s.Warnings = features.GetWarnings()
	s.SealedSecret, s.Owner = req.SealedSecret, req.Owner
	if req.Store.GraceSeconds == 0 && tx.Format >= defaultGraceFormat {
		s.Grace = defaultGrace
	}
	old, exists := StoreNamed(tx, s.Name)
	if exists && command.MustRepeatSettings(tx.Format, req.Replace) {
		if err := old.CheckNothingLeftOut(req.Store); err != nil {
			return nil, err
		}
	}
	s.Created, s.Version = cmp.Or(old.Created, tx.Index), tx.Index
	s.keepDrain(&old)
	stores.Put(tx.Tx, s)
	return &pb.PutStoreResponse{Index: tx.Index, Store: s.Settings(), Features: s.features()}, nil
}

// CheckStore rejects settings that conflict with other stores, or with data that is already stored.
func CheckStore(r kv.Reader, hooks []command.Hooks, s *Store) error {
	others := slices.DeleteFunc(Stores(r), func(other Store) bool { return other.Name == s.Name })
	if len(others) >= maxStores {
		return fault.Exhausted.New("cannot add a store: the cluster has reached the limit of %d stores", maxStores)
	}
	for _, t := range s.Tiers {
		if other, _, ok := TierNamed(r, t.Name); ok && other.Name != s.Name {
			return fault.Exists.New("tier %s already belongs to store %s", t.Name, other.Name)
		}
	}
	old, _ := StoreNamed(r, s.Name)
	for _, t := range old.Tiers {
		if _, kept := s.findTier(t.Name); !kept && tierInUse(r, hooks, t.Name) {
			return fault.Conflict.New("tier %s of store %s still holds drives or files: keep it with --tier %s", t.Name, s.Name, t.Name)
		}
	}
	changesLayout := old.Folder != s.Folder || old.Folder && old.Encrypt != s.Encrypt
	if changesLayout && old.InUse(r, hooks) {
		return fault.Conflict.New("store %s holds files, so its kind (and a folder store's encryption) cannot be changed: add a new store and move the files to its tier", s.Name)
	}
	if s.Folder && hasPlacements(r, s.Name) {
		return fault.Conflict.New("store %s has datasets, so it cannot become a folder", s.Name)
	}
	for _, other := range others {
		if other.Bucket != "" && s.sameService(&other) && findOverlap(r, s.Name, other.Bucket, other.Prefix) != nil {
			return fault.Conflict.New("a dataset of store %s would overlap the drives of store %s", s.Name, other.Name)
		}
	}
	if s.Bucket == "" {
		return nil
	}
	if err := checkOutsideDrives(others, s, s.Bucket, s.Prefix); err != nil {
		return err
	}
	return checkOutsideDatasets(r, s, s.Bucket, s.Prefix)
}

// RemoveStore unregisters a store that is not in use.
var RemoveStore = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "bucket.remove_store", mayRemoveStore, removeStore)),
	func(req *pb.RemoveStoreRequest) *command.Note { return storageNote("remove store " + req.Name) }))

func mayRemoveStore(r kv.Reader, req *pb.RemoveStoreRequest) ([]command.Need, error) {
	return adminNeeds(r), checkName("store", req.Name)
}

func removeStore(tx *command.Tx, req *pb.RemoveStoreRequest) (*pb.RemoveStoreResponse, error) {
	s, ok := StoreNamed(tx, req.Name)
	switch {
	case !ok:
		return nil, errNoStore(req.Name)
	case hasPlacements(tx, s.Name):
		return nil, fault.Conflict.New("store %s still has datasets: remove their placements first", s.Name)
	case tx.Format >= 4 && s.InUse(tx, tx.Hooks):
		return nil, fault.Conflict.New(`store %s still holds drives or files: move them with "acquired drive store drain", and see "acquired drive store garbage" for deleted files within their grace period`, s.Name)
	case s.InUse(tx, tx.Hooks):
		return nil, fault.Conflict.New("store %s still holds drives or files, which include deleted files within their grace period", s.Name)
	}
	stores.Delete(tx.Tx, kv.StringKey(s.Name))
	return &pb.RemoveStoreResponse{Index: tx.Index}, nil
}

func errNoStore(name string) error { return fault.NotFound.New("store %s not found", name) }

// ListStores lists the stores.
var ListStores = command.DefineQuery(&Commands, "bucket.stores",
	func(r kv.Reader, _ *pb.StoresRequest) ([]command.Need, error) { return adminNeeds(r), nil },
	func(v *command.ReadView, _ *pb.StoresRequest) (*pb.StoresResponse, error) {
		res := &pb.StoresResponse{}
		for s := range stores.All(v) {
			res.Stores = append(res.Stores, &pb.RegisteredStore{Store: s.Settings(), Features: s.features(), Draining: s.Draining})
		}
		return res, nil
	})
