package idp

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"

	"acquired/proto/fault"
)

const (
	// accountDisable is a bit of Active Directory's userAccountControl.
	accountDisable = 2
	// permanentLock begins the value of pwdAccountLockedTime with which an admin locks an entry. Any other
	// value is a lockout after wrong passwords, which anybody can cause.
	permanentLock = "00000101"

	// Active Directory counts in steps of 100 ns from the year 1601.
	fileTimeStepsPerSecond = 10_000_000
	fileTimeToUnixSeconds  = 11_644_473_600
	secondsPerDay          = 24 * 60 * 60
	// lastDay is in the year 9999. Later days mean never.
	lastDay = 2_932_896
)

// validityAttributes say whether an account may be used. An expired password is not among them: its
// owner has not left.
var validityAttributes = []string{
	"pwdAccountLockedTime", "nsAccountLock", "userAccountControl",
	"accountExpires", "shadowExpire", "krbPrincipalExpiration", "pwdEndTime",
}

// endDates lists the attributes that hold the end of an account. A parser returns the zero time for never.
var endDates = []struct {
	attribute string
	parse     func(string) (time.Time, error)
}{
	{"accountExpires", parseFileTime},
	{"shadowExpire", parseDays},
	{"krbPrincipalExpiration", parseGeneralizedTime},
	{"pwdEndTime", parseGeneralizedTime},
}

// lockedByAdmin reports whether an entry is locked on purpose.
func lockedByAdmin(e *ldap.Entry) bool {
	value := e.GetEqualFoldAttributeValue
	control, _ := strconv.ParseInt(value("userAccountControl"), 10, 64) // most directories have none
	return strings.HasPrefix(value("pwdAccountLockedTime"), permanentLock) ||
		strings.EqualFold(value("nsAccountLock"), "true") ||
		control&accountDisable != 0
}

// readEndDates locks the user if one of the entry's end dates has passed.
func (u *User) readEndDates(e *ldap.Entry, now time.Time) {
	for _, date := range endDates {
		value := e.GetEqualFoldAttributeValue(date.attribute)
		if value == "" {
			continue
		}
		end, err := date.parse(value)
		if err != nil {
			u.Problems = append(u.Problems, fmt.Sprintf("%s is ignored, because %s is not a date", date.attribute, fault.Quote(value)))
		} else if !end.IsZero() && !now.Before(end) {
			u.Locked, u.Expired = true, true
		}
	}
}

func parseFileTime(value string) (time.Time, error) {
	steps, err := strconv.ParseInt(value, 10, 64)
	if err != nil || steps <= 0 {
		return time.Time{}, err
	}
	return time.Unix(steps/fileTimeStepsPerSecond-fileTimeToUnixSeconds, 0), nil
}

// parseDays reads days since 1970. Both -1 and 0 mean never.
func parseDays(value string) (time.Time, error) {
	days, err := strconv.ParseInt(value, 10, 64)
	if err != nil || days <= 0 || days > lastDay {
		return time.Time{}, err
	}
	return time.Unix(days*secondsPerDay, 0), nil
}

func parseGeneralizedTime(value string) (time.Time, error) {
	return ber.ParseGeneralizedTime([]byte(value))
}
