package usage

import "acquired/fsm/usage/internal/schema"

// CheckReason refuses a reason for a refund that is empty, too long or has control characters.
func CheckReason(reason string) error {
	return schema.CheckReason(reason)
}
