// Package gossip discovers the current addresses of a cluster's nodes. It uses memberlist, with encryption.
//
// Gossip is not trusted. Anyone with the key can claim anything about any node, so an address is only a
// hint. The caller verifies the node's identity with TLS, and only the Raft log defines membership.
//
// Each process of a node is a separate member in memberlist, and advertises a record with its node id,
// start time and address. A table collects these records, and uses each node's newest live process.
//
// Read gossip.go and config.go first, and then record.go and table.go. The other files are:
//
//   - Starting memberlist and joining other nodes: memberlist.go, join.go
//   - Limiting connections and log messages: transport.go, connection.go, log.go
package gossip
