// Package schedules has only tests. They run real nodes in virtual time, and check that the cluster
// stays consistent and recovers. TestSchedules delays, loses, duplicates and reorders single Raft
// messages. TestOperators crashes, copies, empties and rolls back the nodes' disks.
package schedules
