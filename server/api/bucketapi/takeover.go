package bucketapi

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/server/files/filestore"
)

// This file finds the stores that are read-only for this cluster, and takes them over on request. The cluster writes
// to a store only if the store's marker, the file acquired.json, names this cluster as the owner.

// A readOnlyStore is a store of drives to which this cluster cannot write.
type readOnlyStore struct {
	record bucket.Store
	report *pb.PausedPart
	// foreign is set if the store belongs to another cluster. Otherwise the store or its marker was not found.
	foreign bool
}

// readOnlyStores reads the markers of all stores at once.
func (a *api) readOnlyStores(ctx context.Context) []readOnlyStore {
	v := a.server.View(command.Caller{})
	all := slices.DeleteFunc(bucket.Stores(v), func(s bucket.Store) bool { return len(s.Tiers) == 0 })
	v.Close()
	found := make([]readOnlyStore, len(all))
	var reading sync.WaitGroup
	for i, record := range all {
		reading.Go(func() { found[i] = a.examineStore(ctx, record) })
	}
	reading.Wait()
	return slices.DeleteFunc(found, func(s readOnlyStore) bool { return s.report == nil })
}

// examineStore reads a store's marker. The result's report is nil if the store belongs to this cluster.
func (a *api) examineStore(ctx context.Context, record bucket.Store) readOnlyStore {
	s := readOnlyStore{record: record}
	marker, err := a.readMarker(ctx, record)
	switch {
	case err != nil:
		s.report = storeReport(record.Name, "check that the nodes reach it, or enter its settings and key again: acquired drive store put",
			"cannot be checked: %v", err)
	case marker.Owner == "":
		s.report = storeReport(record.Name, "mount or copy its files there; if only that file is lost, run acquired drive store put with --take-over",
			"is read-only because its acquired.json is missing")
		s.report.ReadOnly = new(true)
	case marker.Owner != record.Owner:
		s.foreign = true
		s.report = storeReport(record.Name, "only if the cluster that wrote to it is gone for good: acquired cluster resume --take-over",
			"is read-only because it belongs to another cluster, or to this one before it was rebuilt (%.64s)", marker.Cluster)
		s.report.ReadOnly = new(true)
	}
	return s
}

func storeReport(store, advice, problem string, args ...any) *pb.PausedPart {
	return &pb.PausedPart{Kind: "store", Name: store, Problem: "store " + store + " " + fmt.Sprintf(problem, args...), Advice: advice}
}

func (a *api) readMarker(ctx context.Context, record bucket.Store) (filestore.Marker, error) {
	v := a.server.View(command.Caller{})
	opened, err := a.stores.Open(v, record)
	v.Close()
	if err != nil {
		return filestore.Marker{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, filestore.Timeout)
	defer cancel()
	return opened.ReadMarker(ctx)
}

func (a *api) paused(ctx context.Context) (paused []*pb.PausedPart) {
	for _, s := range a.readOnlyStores(ctx) {
		paused = append(paused, s.report)
	}
	return paused
}

// takeOver claims the stores that belong to other clusters. It skips a store without a marker, because that may be an
// empty mount point, and claiming it would make every file count as missing.
func (a *api) takeOver(ctx context.Context) (taken []string, paused []*pb.PausedPart) {
	for _, s := range a.readOnlyStores(ctx) {
		if !s.foreign {
			paused = append(paused, s.report)
			continue
		}
		if err := a.putAgain(ctx, s.record); err != nil {
			paused = append(paused, storeReport(s.record.Name, "fix the cause, then retry: acquired cluster resume --take-over",
				"could not be taken over: %v", err))
			continue
		}
		taken = append(taken, s.record.Name)
	}
	return taken, paused
}

// putAgain takes a store over with its recorded settings and key.
func (a *api) putAgain(ctx context.Context, record bucket.Store) error {
	v := a.server.View(command.Caller{})
	secret, err := a.stores.SecretKey(v, record)
	v.Close()
	if err != nil {
		return err
	}
	_, err = a.PutStore(withOwnRequestID(ctx), &pb.PutStoreRequest{Store: record.Settings(), SecretAccessKey: secret, TakeOver: true})
	return err
}
