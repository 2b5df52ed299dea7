package store

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/metadata"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/store/datadir"
)

// A site is one Raft cluster. Rebuilding a cluster from a backup creates a second site with the same name
// and CA, and perhaps the same node ids, so certificates cannot tell the two apart. Each site therefore has
// an id, which this file tracks. site_search.go looks for other sites, and superseded.go stops a node whose
// site was replaced by a newer one. See docs/adr/0050-generations.md.

// siteFile holds a siteRecord. It is kept outside the state, which after a crash may be too old to identify
// the site.
const siteFile = "site.json"

// siteRecord describes this node's site. It is immutable once stored in siteState: use siteState.update.
type siteRecord struct {
	Site        system.Site
	PredatesIDs bool // the cluster's format is too old to have a site id
	Drill       bool // the cluster is a recovery rehearsal
	// Address is where this node last ran.
	Address string
	// MovedFrom is the node's previous address, if it has moved. A new node inherits the leader's value. It
	// is cleared once the cluster is known not to be a clone: see moved.go.
	MovedFrom string `json:",omitempty"`
	// Members are the addresses at which the other members last answered, by id.
	Members map[string]string
	// ForgotMembers is set while Members is empty only because the node discarded the addresses, after its own
	// address and its seed addresses changed: see renumbering.go.
	ForgotMembers bool `json:",omitempty"`
	// LearnedAt holds this node's own address and seed addresses from when all of Members last answered. Earlier
	// releases leave it nil.
	LearnedAt *placement
	// Disks holds the newest known disk of each other node, by node id: see stale_disk.go.
	Disks map[string]diskVersion
	// Successor is the site that has replaced this one, or nil.
	Successor *successor
}

// siteState holds a node's knowledge of its own site and of other sites.
type siteState struct {
	record atomic.Pointer[siteRecord]
	// current is cancelled when the node is superseded.
	current context.Context
	end     context.CancelFunc

	mu      sync.Mutex             // serializes changes of record, and guards foreign
	foreign map[string]foreignNode // by address

	saving sync.Mutex                 // serializes writes of siteFile
	saved  atomic.Pointer[siteRecord] // the record that is on disk
}

func newSiteState() *siteState {
	state := &siteState{foreign: make(map[string]foreignNode)}
	state.record.Store(&siteRecord{})
	state.saved.Store(&siteRecord{})
	state.current, state.end = context.WithCancel(context.Background())
	return state
}

// update publishes a changed copy of the record, and returns it.
func (state *siteState) update(change func(*siteRecord)) *siteRecord {
	state.mu.Lock()
	defer state.mu.Unlock()
	record := *state.record.Load()
	change(&record)
	state.record.Store(&record)
	return &record
}

// openSite reads the record that saveSite wrote, if there is one.
func (s *Store) openSite() error {
	content, err := os.ReadFile(s.data.Join(siteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var record siteRecord
	if err := json.Unmarshal(content, &record); err != nil {
		return fault.Conflict.New("data directory %s: %s is damaged: %v", s.data.Path, siteFile, err)
	}
	s.site.saved.Store(&record)
	s.site.record.Store(&record)
	if record.Successor != nil {
		s.site.end()
		_ = s.applyWholeLog() // must precede any read; retireWhenSuperseded logs a failure
	}
	return nil
}

// saveSite writes the record if it has changed. After a failure, the next call tries again.
func (s *Store) saveSite() {
	s.site.saving.Lock()
	defer s.site.saving.Unlock()
	record := s.refreshSite()
	if reflect.DeepEqual(record, s.site.saved.Load()) {
		return
	}
	content, err := json.Marshal(record)
	if err == nil {
		err = datadir.WriteFile(s.data.Join(siteFile), content)
	}
	if err != nil {
		s.log.LogAttrs(s.life, slog.LevelWarn, "site.json was not saved", slog.Any("error", err))
		return
	}
	s.site.saved.Store(record)
}

// refreshSite updates the record from the state machine, and returns it. It keeps the record if the state is
// older, as it can be after a crash.
func (s *Store) refreshSite() *siteRecord {
	return s.site.update(func(record *siteRecord) {
		view := s.machine.View(command.Caller{})
		defer view.Close()
		site := system.SiteOf(view)
		switch {
		case site.ID != 0 && site.Generation >= record.Site.Generation:
			record.Site, record.PredatesIDs, record.Drill = site, false, system.InDrill(view)
		case record.Site.ID == 0 && predatesIDs(system.CurrentFormat(view)):
			record.PredatesIDs = true
		}
	})
}

// predatesIDs reports whether a cluster at this format is too old to have a site id. Format 1 does not
// count, because every new cluster starts there.
func predatesIDs(format uint32) bool { return 1 < format && format < system.SiteFormat }

// describeSite describes this node's site for a Hello message.
func (s *Store) describeSite() *statev1.Site {
	record := s.refreshSite()
	site := &statev1.Site{
		Id: record.Site.ID, FormedWithId: record.Site.FormedWithID, PredatesIds: record.PredatesIDs,
		Generation: record.Site.Generation, TookOver: record.Site.TookOver, Drill: record.Drill,
	}
	if site.TookOver {
		site.Addresses = s.siteAddresses()
	}
	if record.Successor != nil {
		site.Successor = record.Successor.describe()
	}
	return site
}

// siteOf returns the site in a Hello response. A lost site that comes back may run a release that sends none.
func siteOf(answer *statev1.HelloResponse) *statev1.Site {
	if answer.Site != nil {
		return answer.Site
	}
	return &statev1.Site{PredatesIds: predatesIDs(answer.ClusterFormat)}
}

// isForeign reports whether the other site is definitely a different one. A missing id alone does not prove
// that, because a lagging member may not have received the id yet.
func (r *siteRecord) isForeign(other *statev1.Site) bool {
	if r.Site.ID != 0 && other.GetId() != 0 {
		return r.Site.ID != other.Id
	}
	// A cluster that has had an id since it formed cannot be the same as one that is too old to have an id.
	return r.Site.FormedWithID && other.GetPredatesIds() || r.PredatesIDs && other.GetFormedWithId()
}

// rememberMembers keeps the addresses of the other members, which gossip forgets at a restart.
func (s *Store) rememberMembers(ids []string, answers map[string]*statev1.HelloResponse) {
	if len(s.members()) == 0 { // Raft has not read its configuration yet
		return
	}
	s.site.update(func(record *siteRecord) {
		members := make(map[string]string)
		allConfirmed := true
		for _, id := range ids {
			switch {
			case answers[id] != nil && answers[id].Phase != phaseFresh: // an empty node may be a clone
				members[id] = answers[id].Address
			case record.Members[id] != "":
				members[id] = record.Members[id]
				allConfirmed = false
			}
		}
		record.Address, record.Members = s.address, members
		if len(members) > 0 || len(ids) == 0 {
			record.ForgotMembers = false
		}
		if allConfirmed {
			record.LearnedAt = &s.placement
		}
	})
}

// addresses is like Store.siteAddresses, for a stopped node. The node's own address is missing if an earlier
// release wrote the record.
func (r *siteRecord) addresses() []string {
	others := slices.Sorted(maps.Values(r.Members))
	if r.Address == "" {
		return others
	}
	return append(others, r.Address)
}

// siteAddresses returns the addresses of this node and of the members that have ever answered it.
func (s *Store) siteAddresses() []string {
	others := slices.Sorted(maps.Values(s.site.record.Load().Members))
	return append(others, s.address)
}

// headerSite carries the caller's site id in calls between nodes.
const headerSite = "acquired-site"

// siteHeader is a credentials.PerRPCCredentials that adds headerSite.
type siteHeader struct{ site *siteState }

func (siteHeader) RequireTransportSecurity() bool { return true }

func (h siteHeader) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{headerSite: strconv.FormatUint(h.site.record.Load().Site.ID, 10)}, nil
}

// siteID returns the id of this node's site, or 0.
func (s *Store) siteID() uint64 { return s.site.record.Load().Site.ID }

// callerSite returns the site id of the node that calls, or 0.
func callerSite(ctx context.Context) uint64 {
	values := metadata.ValueFromIncomingContext(ctx, headerSite)
	if len(values) == 0 {
		return 0
	}
	id, _ := strconv.ParseUint(values[0], 10, 64)
	return id
}

// checkCallerSite rejects calls from another site. A superseded node rejects all callers.
func (s *Store) checkCallerSite(ctx context.Context, node string) error {
	own, theirs := s.siteID(), callerSite(ctx)
	if own != 0 && theirs != 0 && own != theirs {
		return foreignError(node)
	}
	return s.CheckCurrent()
}

func foreignError(node string) error {
	return fault.Unserved(fault.Definite, "node %s has the data of another cluster with the same name: see `acquired cluster doctor`", node)
}
