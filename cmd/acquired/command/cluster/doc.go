// Package cluster implements `acquired agent`, which runs a node, and the `acquired cluster` commands, which create,
// inspect and change a cluster.
//
// The agent converts agent.yaml ([AgentConfig]) into a server.Config and starts the node. Most other commands call
// the Cluster gRPC service. The exceptions, such as init, join and renew, work on the cluster directory: the CA and
// one subdirectory for each node, which the operator copies to that node's machine.
//
// A context is a client's configuration file, with the cluster's addresses and a credential. A standby is a member
// that never votes. A drill is a rehearsal of a restore, in which the cluster does not act on the outside world.
//
// Read cluster.go first for the list of commands, then agent_config.go and agent.go, and then init.go.
//
// # Files
//
//   - Status and membership: cluster.go, verbs.go, status_wait.go, clock.go.
//   - Running a node: agent*.go, example.go.
//   - Creating a cluster and its directory: init*.go, folder*.go, files.go, hosts.go.
//   - Adding a node: join*.go.
//   - Diagnosis: doctor*.go, debug.go, hash.go, settings*.go.
//   - Certificates and keys: authority.go, certificate.go, renew.go, root_key.go, sealing_key.go.
//   - Backup and recovery: snapshot*.go, backup.go, restore*.go, resume.go.
//   - Upgrades: upgrade*.go.
package cluster
