package store

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/system"
)

// MemberAddresses returns the gRPC addresses of the members that vote or soon will, and of the standbys, which
// replicate the log but never vote.
func (s *Store) MemberAddresses() (members, standbys []string) {
	return s.listCurrentMembers(s.grpcAddress)
}

// MemberURLs is MemberAddresses for the REST API.
func (s *Store) MemberURLs() (members, standbys []string) {
	return s.listCurrentMembers(func(id string) string {
		if id == s.config.Node {
			return s.config.HTTPSURL()
		}
		return s.peerHealth.httpsURL(id)
	})
}

// LastKnownMembers returns the gRPC addresses of the members, even if the node is out of touch or has left. If a
// cluster rebuilt from a backup has replaced this one, it returns the addresses of that successor.
func (s *Store) LastKnownMembers() []string {
	if successor := s.site.record.Load().Successor; successor != nil {
		return successor.Addresses
	}
	if s.isCopy() {
		return nil
	}
	members, _ := s.listMembers(s.grpcAddress)
	return members
}

func (s *Store) grpcAddress(id string) string {
	address, _ := s.AddressOf(id)
	return address
}

// listCurrentMembers lists nobody if the node is out of touch with the cluster, as its list may be old.
func (s *Store) listCurrentMembers(addressOf func(id string) string) (members, standbys []string) {
	if s.LeaderID() == "" || s.StaleReason() != "" || s.isCopy() {
		return nil, nil
	}
	return s.listMembers(addressOf)
}

// listMembers returns the sorted addresses of the members and standbys. It omits nodes whose address is unknown.
func (s *Store) listMembers(addressOf func(id string) string) (members, standbys []string) {
	view := s.machine.View(command.Caller{})
	defer view.Close()
	for _, id := range s.members() {
		switch address := addressOf(id); {
		case address == "":
		case system.IsStandby(view, id):
			standbys = append(standbys, address)
		default:
			members = append(members, address)
		}
	}
	slices.Sort(members)
	slices.Sort(standbys)
	return slices.Compact(members), standbys
}
