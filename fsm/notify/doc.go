// Package notify queues notifications. Other domains call Emit in the command that causes an event,
// so an event is queued exactly when its command takes effect. The leader sends the queued messages
// and records the results with RecordDeliveries.
//
// Each destination has its own queue. The mail queue holds one message for each recipient.
//
// # Files
//
//   - Emitting events: notify.go, member.go, once.go
//   - Destinations and recipients: destination.go, contact.go, name.go, centre.go
//   - Queues and delivery: queue.go, delivery.go, digest.go, backlog.go
//   - Holding messages after a restore: restore.go, hold.go
//   - Auditing, personal data and per-user limits: facts.go, personal.go, user_limits.go
package notify
