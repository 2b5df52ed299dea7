package system

import (
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// After a disaster, a new cluster can be rebuilt from a backup of the lost cluster. Both then have the same name
// and CA, and the lost cluster might come back. This file tells them apart: each is a site, and the rebuilt site
// takes over by getting a higher generation.

// SiteFormat is the first format in which a cluster has a Site.
const SiteFormat = 5

// maxFormerAddresses is how many addresses of earlier sites are remembered.
const maxFormerAddresses = 32

// A Site identifies one Raft cluster among those with the same name and CA. See docs/adr/0050-generations.md.
type Site struct {
	// ID is the log time at which the cluster reached SiteFormat. A restore does not change it.
	ID uint64
	// FormedWithID is set if the cluster never had a format from 2 to 4.
	FormedWithID bool
	// Generation is 0 until a rebuilt cluster takes over. It is then based on the time of the takeover, in
	// milliseconds. A counter would not work, because a rebuild from an old backup cannot know about later
	// rebuilds.
	Generation uint64
	// Began is when the cluster was formed or rebuilt, in milliseconds, or 0 if unknown. A takeover from before
	// that time was not meant to replace this cluster.
	Began uint64
	// AwaitsTakeOver is set from a rebuild until RaiseGeneration, and TookOver from then on.
	AwaitsTakeOver, TookOver bool
	// FormerAddresses are those of the nodes of earlier sites, the most recent first.
	FormerAddresses []string
}

func (s *Site) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&s.ID).Bool(&s.FormedWithID).Uint(&s.Generation).Uint(&s.Began)
	return f.Bool(&s.AwaitsTakeOver).Bool(&s.TookOver).Texts(&s.FormerAddresses, maxFormerAddresses)
}

const theSite = kv.StringKey("site")

// sites has one record. Like the restores, it is outside the state hash.
var sites = kv.NewTable(&Schema, "system/site", (*Site).fields,
	func(Site) kv.StringKey { return theSite }, kv.Resident|kv.Bookkeeping)

// SiteOf returns the site of a state, which is the zero value below SiteFormat.
func SiteOf(r kv.Reader) Site {
	site, _ := sites.Get(r, theSite)
	return site
}

func milliseconds(nanos int64) uint64 { return uint64(nanos) / (calendar.Second / 1000) }

func createSite(tx *command.Tx, isNew bool) {
	site := Site{ID: uint64(tx.Time), FormedWithID: isNew}
	if isNew {
		site.Began = milliseconds(tx.Time)
	}
	sites.Put(tx.Tx, site)
}

// RestoreSite stores the cluster's own site in a restored state, and never lowers its generation. After a rebuild,
// the site awaits its takeover. savedAt lists the node addresses of the cluster that saved the backup.
func RestoreSite(tx *command.Tx, r *command.Restore, savedAt []string) {
	site, saved := SiteOf(r.Cluster), SiteOf(r.Backup)
	if site.ID == 0 {
		site.ID = uint64(tx.Time)
	}
	// Only a backup of another site with the same name counts, because a cluster with a different name shares
	// neither nodes nor clients with this cluster.
	isRebuild := r.SameName && r.Record.Rebuild && saved.ID != site.ID
	if isRebuild {
		site.FormerAddresses = firstAddresses(slices.Concat(savedAt, saved.FormerAddresses, site.FormerAddresses))
	}
	// A site that has already taken over from the backup's site need not take over again.
	isSuccessor := site.TookOver && site.Generation > saved.Generation
	if isRebuild && !isSuccessor {
		site.Generation = max(site.Generation, saved.Generation)
		site.Began = milliseconds(tx.Time)
		site.AwaitsTakeOver, site.TookOver = true, false
	}
	sites.Put(tx.Tx, site)
}

// firstAddresses returns the first maxFormerAddresses distinct addresses.
func firstAddresses(all []string) (first []string) {
	for _, address := range all {
		if len(first) < maxFormerAddresses && !slices.Contains(first, address) {
			first = append(first, address)
		}
	}
	return first
}

// RaiseGeneration makes a rebuilt cluster the successor of all earlier sites. It does nothing in a cluster that is
// not awaiting a takeover, or that is in a drill (a rehearsal of recovery). The leader proposes it once Resume has
// authorized the principal.
var RaiseGeneration = command.Since(SiteFormat, command.Audited(
	command.Essential(command.Define(&Commands, "system.raise_generation", command.Internal, raiseGeneration)), noteGeneration))

func raiseGeneration(tx *command.Tx, req *statev1.RaiseGenerationRequest) (*statev1.RaiseGenerationResponse, error) {
	if _, err := path.Parse(req.Principal); err != nil {
		return nil, fault.In("principal", err)
	}
	site := SiteOf(tx)
	if site.AwaitsTakeOver && !InDrill(tx) {
		site.Generation = max(site.Generation+1, req.HighestSeen+1, milliseconds(tx.Time)+1)
		site.AwaitsTakeOver, site.TookOver = false, true
		sites.Put(tx.Tx, site)
	}
	return &statev1.RaiseGenerationResponse{}, nil
}

func noteGeneration(req *statev1.RaiseGenerationRequest) *command.Note {
	note := clusterNote("raise the generation after a rebuild")
	note.For, _ = path.Parse(req.Principal)
	return note
}
