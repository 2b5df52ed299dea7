// Package cluster has acquired agent, and the verbs that create, inspect and change a cluster.
//
// # Files
//
//   - The noun, status and members: cluster.go, verbs.go, clock.go.
//   - Running a node: agent*.go, example.go.
//   - Creating a cluster and its directory: init*.go, folder*.go, files.go, hosts.go.
//   - Adding a node: join*.go.
//   - Diagnosis: doctor*.go, debug.go, settings*.go.
//   - Certificates and keys: authority.go, renew.go, root_key.go, sealing_key.go.
//   - Backup and recovery: snapshot*.go, backup.go, restore*.go, resume.go.
//   - Upgrades: upgrade*.go.
package cluster
