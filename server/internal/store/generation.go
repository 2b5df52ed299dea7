package store

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/internal/call"
)

// Generation returns that of this node's cluster. A follower can take a heartbeat to learn of a new one.
func (s *Store) Generation() uint64 { return s.site.record.Load().Site.Generation }

// CheckGeneration refuses a client that has seen a newer generation, as its header says. That proves
// nothing, so it affects no other call.
func (s *Store) CheckGeneration(header []string) error {
	return s.checkGeneration(header, s.Generation())
}

// CheckGenerationForRebuild is CheckGeneration, except in a cluster that began after the client's
// generation. That one is no old site, but may be about to take over.
func (s *Store) CheckGenerationForRebuild(header []string) error {
	if len(header) == 0 || s.CheckCurrent() != nil { // a superseded node only shows itself to operators
		return nil
	}
	if s.machine.Position().Index == 0 { // the cluster is still forming
		return nil
	}
	return s.checkGeneration(header, s.refreshSite().Site.Began)
}

// checkGeneration refuses a generation that is above both accepted and the cluster's own.
func (s *Store) checkGeneration(header []string, accepted uint64) error {
	if len(header) == 0 {
		return nil
	}
	seen, err := strconv.ParseUint(header[0], 10, 64)
	if err != nil {
		return fault.Invalid.New("header %s is %q: it must be a generation", call.HeaderGeneration, call.Truncate(header[0]))
	}
	if seen <= accepted || seen <= s.refreshSite().Site.Generation {
		return nil
	}
	refusal := fault.Unserved(fault.Definite, "node %s has generation %d, and this client has seen the newer generation %d: see docs/runbooks/old-site-comes-back.md",
		s.config.Node, s.Generation(), seen)
	return refusal.With("stale", s.config.Node).With("superseded_by", strconv.FormatUint(seen, 10))
}

// AwaitsTakeOver reports whether the cluster was rebuilt, is in no drill, and has not raised its generation.
func (s *Store) AwaitsTakeOver() bool {
	record := s.refreshSite()
	return record.Site.AwaitsTakeOver && !record.Drill
}

// OtherSites is the result of a search for other clusters with this one's name and CA.
type OtherSites struct {
	// Serving is the address of a node of a site that accepts writes, or empty.
	Serving           string
	highestGeneration uint64
}

// FindOriginal searches for the sites that a take-over would supersede. It also works in a drill.
func (s *Store) FindOriginal(ctx context.Context) (OtherSites, error) {
	addresses := s.searchAddresses()
	if record := s.refreshSite(); record.Drill { // a drill calls nobody of its own accord
		own := s.siteAddresses()
		addresses = slices.Concat(record.Site.FormerAddresses, s.Addresses())
		addresses = slices.DeleteFunc(addresses, func(address string) bool { return slices.Contains(own, address) })
		slices.Sort(addresses)
		addresses = slices.Compact(addresses)
	}
	found := s.surveySites(ctx, addresses, searchTimeout)
	if ctx.Err() != nil {
		return found, fault.Unserved(fault.Definite, "the call ended during the search for the original cluster, which takes up to %s", searchTimeout)
	}
	return found, nil
}

func (s *Store) surveySites(ctx context.Context, addresses []string, timeout time.Duration) (found OtherSites) {
	answering := make(map[uint64]int) // by site
	for _, answer := range s.greetAll(ctx, addresses, timeout) {
		site := siteOf(answer)
		found.highestGeneration = max(found.highestGeneration, site.Generation, site.Successor.GetGeneration())
		if site.Successor != nil || site.Drill {
			continue
		}
		if !answer.Standby {
			answering[site.Id]++
		}
		if answer.Leader != "" || answering[site.Id] > 1 { // several voters may be holding an election
			found.Serving = answer.Address
		}
	}
	return found
}

// RaiseGeneration makes this site supersede all others.
func (s *Store) RaiseGeneration(ctx context.Context, others OtherSites) error {
	req := &statev1.RaiseGenerationRequest{Principal: string(call.Of(ctx).Caller.Principal), HighestSeen: others.highestGeneration}
	if err := s.ProposeSystem(system.RaiseGeneration.Name, req); err != nil {
		return err
	}
	s.saveSite()
	s.log.LogAttrs(ctx, slog.LevelInfo, "generation raised", slog.Uint64("generation", s.Generation()))
	return nil
}

// AnnounceTakeOver tells the other sites if this one has taken over. It returns the address of a node
// that keeps serving all the same, or "". A node of replaced that was serving must confirm that it has stopped.
func (s *Store) AnnounceTakeOver(ctx context.Context, replaced *OtherSites) (serving string) {
	if !s.refreshSite().Site.TookOver {
		return ""
	}
	if replaced != nil && replaced.Serving != "" && !s.confirmsSuperseded(ctx, replaced.Serving) {
		return replaced.Serving
	}
	return s.surveySites(ctx, s.searchAddresses(), helloTimeout).Serving
}

func (s *Store) confirmsSuperseded(ctx context.Context, address string) bool {
	answers := s.greetAll(ctx, []string{address}, searchTimeout)
	return len(answers) == 1 && siteOf(answers[0]).Successor != nil
}
