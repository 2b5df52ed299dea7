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
	"acquired/server/transport/call"
)

// A cluster that is rebuilt from a backup is a new site (see site.go), and the original site may still be
// running. The generation decides which of them serves. When an operator runs "resume --take-over", the
// rebuilt site raises its generation above all that it knows. Nodes of older sites stop serving once they
// learn of this: they are superseded.
//
// Clients send the highest generation that they have seen in a header, so an old site refuses their calls
// even before it learns of the take-over.

// Generation returns the generation of this node's cluster. On a follower, it can lag by a heartbeat.
func (s *Store) Generation() uint64 { return s.site.record.Load().Site.Generation }

// CheckGeneration rejects a call whose generation header is newer than this cluster's generation. A client
// can send any value, so the header fails only that call and never stops the node.
func (s *Store) CheckGeneration(header []string) error {
	return s.checkGeneration(header, s.Generation())
}

// CheckGenerationForRebuild is like CheckGeneration, for the calls that rebuild a cluster. It also accepts a
// generation from before this cluster was formed or rebuilt (generations are timestamps). A take-over at that
// earlier time cannot have replaced this cluster, which may be about to take over itself.
func (s *Store) CheckGenerationForRebuild(header []string) error {
	if len(header) == 0 || s.CheckCurrent() != nil { // operators must still be able to inspect a superseded node
		return nil
	}
	if s.machine.Position().Index == 0 { // the cluster is still forming
		return nil
	}
	return s.checkGeneration(header, s.refreshSite().Site.Began)
}

// checkGeneration rejects a header whose generation exceeds both acceptUpTo and the cluster's generation.
func (s *Store) checkGeneration(header []string, acceptUpTo uint64) error {
	if len(header) == 0 {
		return nil
	}
	clientGeneration, err := strconv.ParseUint(header[0], 10, 64)
	if err != nil {
		return fault.Invalid.New("header %s is %q, but must be a generation number", call.HeaderGeneration, call.Truncate(header[0]))
	}
	if clientGeneration <= acceptUpTo || clientGeneration <= s.refreshSite().Site.Generation {
		return nil
	}
	refusal := fault.Unserved(fault.Definite, "node %s is outdated: it has generation %d, but this client has seen generation %d: see docs/runbooks/old-site-comes-back.md",
		s.config.Node, s.Generation(), clientGeneration)
	return refusal.With("stale", s.config.Node).With("superseded_by", strconv.FormatUint(clientGeneration, 10))
}

// AwaitsTakeOver reports whether the cluster was rebuilt and has not taken over yet. It is false during a
// drill (a recovery rehearsal).
func (s *Store) AwaitsTakeOver() bool {
	record := s.refreshSite()
	return record.Site.AwaitsTakeOver && !record.Drill
}

// OtherSites is the result of a search for other clusters with this one's name and CA.
type OtherSites struct {
	// Serving is the address of a node whose site appears to accept writes, or empty if none was found.
	Serving           string
	highestGeneration uint64
}

// FindOriginal searches for the sites that a take-over would supersede. It also works in a drill.
func (s *Store) FindOriginal(ctx context.Context) (OtherSites, error) {
	addresses := s.searchAddresses()
	if record := s.refreshSite(); record.Drill { // searchAddresses is empty during a drill
		own := s.siteAddresses()
		addresses = slices.Concat(record.Site.FormerAddresses, s.Addresses())
		addresses = slices.DeleteFunc(addresses, func(address string) bool { return slices.Contains(own, address) })
		slices.Sort(addresses)
		addresses = slices.Compact(addresses)
	}
	found := s.surveySites(ctx, addresses, searchTimeout)
	if ctx.Err() != nil {
		return found, fault.Unserved(fault.Definite, "the call timed out or was cancelled while searching for the original cluster (the one that this cluster was restored from); the search takes up to %s", searchTimeout)
	}
	return found, nil
}

// surveySites calls the addresses, and summarizes the responses from other sites. Sites that are superseded
// or in a drill do not count as serving.
func (s *Store) surveySites(ctx context.Context, addresses []string, timeout time.Duration) (found OtherSites) {
	votersBySite := make(map[uint64]int) // how many have answered
	for _, answer := range s.greetAll(ctx, addresses, timeout) {
		site := siteOf(answer)
		found.highestGeneration = max(found.highestGeneration, site.Generation, site.Successor.GetGeneration())
		if site.Successor != nil || site.Drill {
			continue
		}
		if !answer.Standby {
			votersBySite[site.Id]++
		}
		if answer.Leader != "" || votersBySite[site.Id] > 1 { // several voters may be holding an election
			found.Serving = answer.Address
		}
	}
	return found
}

// RaiseGeneration performs the take-over. It commits a generation higher than any that FindOriginal saw.
func (s *Store) RaiseGeneration(ctx context.Context, others OtherSites) error {
	req := &statev1.RaiseGenerationRequest{Principal: string(call.Of(ctx).Caller.Principal), HighestSeen: others.highestGeneration}
	if err := s.ProposeSystem(system.RaiseGeneration.Name, req); err != nil {
		return err
	}
	s.saveSite()
	s.log.LogAttrs(ctx, slog.LevelInfo, "generation raised", slog.Uint64("generation", s.Generation()))
	return nil
}

// AnnounceTakeOver tells the other sites that this site has taken over, if it has. It returns the address of
// a node that may still be serving, or "".
//
// original is the result of FindOriginal before the take-over, or nil. If it names a serving node, that node
// counts as serving until it confirms that it is superseded.
func (s *Store) AnnounceTakeOver(ctx context.Context, original *OtherSites) (serving string) {
	if !s.refreshSite().Site.TookOver {
		return ""
	}
	if original != nil && original.Serving != "" && !s.confirmsSuperseded(ctx, original.Serving) {
		return original.Serving
	}
	return s.surveySites(ctx, s.searchAddresses(), helloTimeout).Serving
}

// confirmsSuperseded reports whether the node at the address answers, and says that it is superseded.
func (s *Store) confirmsSuperseded(ctx context.Context, address string) bool {
	answers := s.greetAll(ctx, []string{address}, searchTimeout)
	return len(answers) == 1 && siteOf(answers[0]).Successor != nil
}
