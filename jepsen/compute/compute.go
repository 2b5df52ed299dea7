// Package compute tests elastic queues, forwarding and audit scans with real processes.
package compute
