package sheet

import (
	"slices"
	"strings"
)

// inactiveStatuses lists the statuses that give no access, in the form that Normalize returns.
var inactiveStatuses = []string{
	// The membership has ended.
	"archived", "canceled", "cancelled", "deleted", "deregistered", "ended", "expired", "inactive", "inactiverenewed",
	"pendingremove", "removed", "revoked", "suspended", "terminated", "unenrolled",
	// The membership was refused.
	"declinedeula", "denied", "error", "paymentdeclined", "rejected",
	// The membership has not begun.
	"notenrolled", "paymentpending", "paymentrequested", "pendingeula", "unpaid", "waitlist", "waitlisted",
}

// IsInactive reports whether the status in a portal's export or a class list says that a row gives no access.
func IsInactive(status string) bool {
	status = Normalize(status)
	if status == "notdropped" || status == "notwithdrawn" {
		return false
	}
	// Registrars have many forms, such as "Web Drop" and "Withdrawn - passing".
	return slices.Contains(inactiveStatuses, status) || strings.Contains(status, "drop") || strings.Contains(status, "withdr")
}
