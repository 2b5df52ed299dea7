package sheet

import (
	"slices"
	"strings"
)

// inactiveStatuses are normalized.
var inactiveStatuses = []string{
	// It is over.
	"archived", "canceled", "cancelled", "deleted", "deregistered", "ended", "expired", "inactive", "inactiverenewed",
	"pendingremove", "removed", "revoked", "suspended", "terminated", "unenrolled",
	// It was refused.
	"declinedeula", "denied", "error", "paymentdeclined", "rejected",
	// It has not begun.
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
