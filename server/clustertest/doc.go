// Package clustertest has only tests. They run whole nodes in one process, most of them with package servertest.
package clustertest
