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

// UserIdle tells a user to log in, or be disabled for lack of logins.
const UserIdle Type = "user.idle"

// IsWanted reports whether any destination takes events of a type.
func IsWanted(r kv.Reader, t Type) bool {
	return slices.ContainsFunc(AllDestinations(r), func(d Destination) bool { return d.wants(t) })
}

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
