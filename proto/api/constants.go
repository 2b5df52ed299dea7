package api

// This file has constants that a node and the command line share. They are here so that a
// program can use them without linking Raft and Pebble.

// MaxMessage is the largest gRPC message, in bytes.
const MaxMessage = 16 << 20

// MonitoringRole lets its holders read the metrics of a node that authenticates monitoring.
const MonitoringRole = "/role/monitoring"
