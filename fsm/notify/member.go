package notify

import (
	"slices"

	"acquired/fsm/core/kv"
)

// The events about members of projects.
const (
	MemberAdded Type = "member.added"
	// MemberInvited is mailed to an address and not to a principal. Its message has no Recipient.
	MemberInvited Type = "member.invited"
)

// Mails reports whether a mail server sends events of a type.
func Mails(r kv.Reader, t Type) bool {
	return slices.ContainsFunc(AllDestinations(r), func(d Destination) bool { return d.Name == Mail && d.wants(t) })
}

// Detail returns the value of a detail, or "".
func (e *Event) Detail(key string) string {
	for _, detail := range e.Details {
		if detail.Key == key {
			return detail.Value
		}
	}
	return ""
}
