package bucketapi

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
	"acquired/server/transport/call"
)

// This file keeps two stores, or a store and a dataset, from using the same location. The state machine only compares
// addresses, but an S3 service can have many addresses, and a folder can be a link to another folder. These checks
// therefore look at the location's content: its objects and its marker, the file acquired.json that names its owner.

// sampledObjects is how many objects of a location are compared with the records.
const sampledObjects = 100

func prefixesOverlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// neighbour is another store of the cluster.
type neighbour struct {
	record bucket.Store
	// opened is nil if the store's key is not available.
	opened *filestore.Opened
	// mayOverlap is set if the store's drives or datasets would overlap the new store if both were in the same
	// service.
	mayOverlap bool
}

// neighboursOf returns the cluster's other stores. moved reports whether the location of s is new for its drives.
func (a *api) neighboursOf(s *bucket.Store) (all []neighbour, moved bool) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	moved = true
	for _, other := range bucket.Stores(v) {
		if other.Name == s.Name {
			moved = len(other.Tiers) == 0 || other.Folder != s.Folder || other.Endpoint != s.Endpoint || other.Bucket != s.Bucket || other.Prefix != s.Prefix
			continue
		}
		n := neighbour{record: other}
		n.opened, _ = a.stores.Open(v, other)
		if !s.Folder && !other.Folder {
			n.mayOverlap = other.Bucket == s.Bucket && prefixesOverlap(other.Prefix, s.Prefix) || bucket.HasDatasetAt(v, other.Name, s.Bucket, s.Prefix)
		}
		all = append(all, n)
	}
	return all, moved
}

// checkLocationIsFree rejects a new location for drives if another store of this cluster uses it, even with
// --take-over.
func (a *api) checkLocationIsFree(ctx context.Context, s *filestore.Opened, found filestore.Marker) error {
	neighbours, moved := a.neighboursOf(&s.Record)
	if !moved {
		return nil
	}
	for _, n := range neighbours {
		if n.owns(ctx, found) {
			return errSameLocation(s.Record.Name, n.record.Name)
		}
	}
	owner, err := a.ownerOfObjects(ctx, s)
	if err != nil {
		return err
	}
	if owner != "" {
		return errSameLocation(s.Record.Name, owner)
	}
	return checkNobodySees(ctx, s, slices.DeleteFunc(neighbours, func(n neighbour) bool { return !n.mayOverlap || n.opened == nil }))
}

func errSameLocation(name, other string) error {
	return fault.Conflict.New(`the location of store %s has the files of store %s: if their address has changed, run "acquired drive store put" for %s with the new address; otherwise choose an empty location`, name, other, other)
}

// owns reports whether a marker belongs to the neighbour. A rebuilt cluster has no owner on record, so a marker with
// the neighbour's name is also compared with the marker at the neighbour's own location.
func (n *neighbour) owns(ctx context.Context, found filestore.Marker) bool {
	switch {
	case found.Owner == "" || len(n.record.Tiers) == 0:
		return false
	case found.Owner == n.record.Owner:
		return true
	case !strings.HasSuffix(found.Owner, "/"+n.record.Name) || n.opened == nil:
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	own, err := n.opened.ReadMarker(ctx)
	return err == nil && own == found
}

// ownerOfObjects samples the location's objects, and returns another store that they are recorded in, or "".
func (a *api) ownerOfObjects(ctx context.Context, s *filestore.Opened) (string, error) {
	var sample []blob.Object
	for object, err := range s.List(ctx, drive.ObjectPrefix, "") {
		if err != nil {
			return "", err
		}
		if sample = append(sample, object); len(sample) == sampledObjects {
			break
		}
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	for _, object := range sample {
		number, ok := drive.ParseObjectKey(object.Key)
		if o, known := drive.FindObject(v, number); ok && known {
			if store, _, _ := bucket.TierNamed(v, o.Tier); store.Name != s.Record.Name {
				return store.Name, nil
			}
		}
	}
	return "", nil
}

// checkNobodySees writes a probe object to the location, and fails if the object is visible through another store. A
// store that is down does not fail the check, because its datasets are checked again whenever they are used.
func checkNobodySees(ctx context.Context, s *filestore.Opened, others []neighbour) (err error) {
	if len(others) == 0 {
		return nil
	}
	key := blob.ProbePrefix + rand.Text()
	if err := s.Put(ctx, key, bytes.NewReader([]byte(key)), blob.ContentOf([]byte(key)), blob.Options{}); err != nil {
		return err
	}
	for _, n := range others {
		asking, cancel := context.WithTimeout(ctx, filestore.Timeout)
		_, invisible := n.opened.S3.At(s.Record.Bucket, s.Record.Prefix).Stat(asking, key)
		cancel()
		if invisible == nil {
			err = fault.Conflict.New("cannot use this location: s3://%s/%s overlaps the drives or a dataset of store %s (the same service under another address)",
				s.Record.Bucket, s.Record.Prefix, n.record.Name)
			break
		}
	}
	if failure := blob.IgnoreKeptVersions(s.Delete(ctx, key)); err == nil {
		return failure
	}
	return err
}

// checkPlacement refuses to place a dataset in a bucket that does not exist, or where any cluster keeps drives.
// It contacts the store only for storage admins, and leaves all other refusals to the command.
func (a *api) checkPlacement(ctx context.Context, m proto.Message) error {
	req := m.(*pb.PlaceDatasetRequest)
	v, err := a.server.LatestView(ctx, call.Of(ctx).Caller)
	if err != nil {
		return err
	}
	var opened *filestore.Opened
	if record, ok := bucket.StoreNamed(v, req.Store); ok && !record.Folder && bucket.RequireAdmin(v) == nil {
		opened, err = a.stores.Open(v, record)
	}
	stores := bucket.Stores(v)
	v.Close()
	if opened == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	if err := opened.S3.At(req.Bucket, req.Prefix).CheckBucket(ctx); err != nil {
		return filestore.Down(req.Store, err)
	}
	if err := checkOutsideDrives(ctx, opened, stores, req.Bucket, req.Prefix); err != nil {
		return err
	}
	// Look for markers too, because the bucket may have a second name, or hold the drives of another cluster. Errors
	// are ignored, because the store's key may lack permission to read there.
	for _, prefix := range prefixesToSearch(stores, req.Prefix) {
		if marker, err := filestore.MarkerIn(ctx, opened.S3.At(req.Bucket, prefix)); err == nil && marker.IsValid() {
			return fault.Conflict.New("cannot use this location: s3://%s/%s overlaps s3://%s/%s, where cluster %.64s stores its drives", req.Bucket, req.Prefix, req.Bucket, prefix, marker.Cluster)
		}
	}
	return nil
}

// prefixesToSearch returns the prefix, its parents, and the prefixes of the stores below it.
func prefixesToSearch(stores []bucket.Store, prefix string) []string {
	all := []string{""}
	for i, c := range prefix {
		if c == '/' {
			all = append(all, prefix[:i+1])
		}
	}
	for _, s := range stores {
		if strings.HasPrefix(s.Prefix, prefix) && !slices.Contains(all, s.Prefix) {
			all = append(all, s.Prefix)
		}
	}
	return all
}

// checkOutsideDrives rejects a dataset location that overlaps the drives of one of the stores. It contacts the
// service only if a store has a bucket of the same name and an overlapping prefix, so it is cheap enough to run on
// every use.
func checkOutsideDrives(ctx context.Context, service *filestore.Opened, stores []bucket.Store, bucketName, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	for _, s := range stores {
		if s.Bucket != bucketName || !prefixesOverlap(s.Prefix, prefix) {
			continue
		}
		switch found, err := hasDrives(ctx, service.S3.At(s.Bucket, s.Prefix)); {
		case err != nil:
			return filestore.Down(service.Record.Name, err)
		case found:
			return fault.Conflict.New("cannot use this location: s3://%s/%s overlaps s3://%s/%s, which holds the drives of store %s", bucketName, prefix, s.Bucket, s.Prefix, s.Name)
		}
	}
	return nil
}

// hasDrives reports whether a location holds drives, judged by its marker or, if that is lost, by its first object.
func hasDrives(ctx context.Context, location blob.Store) (bool, error) {
	marker, err := filestore.MarkerIn(ctx, location)
	if err != nil || marker.Owner != "" {
		return err == nil, err
	}
	for object, err := range location.List(ctx, drive.ObjectPrefix, "") {
		if errors.Is(err, fault.NotFound) {
			break
		}
		_, isObject := drive.ParseObjectKey(object.Key)
		return isObject, err
	}
	return false, nil
}
