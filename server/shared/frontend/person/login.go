package person

import (
	"context"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Login holds the settings and status that decide whether a user can log in. Only the user and their administrators
// may see it.
type Login struct {
	Principal string
	// Status is nil for an operator who is not in the tree.
	Status   *pb.LoginStatus
	Password *pb.PasswordResponse
}

// LoginOf returns the login of a principal, or nil if the caller may not see it.
func LoginOf(ctx context.Context, identity pb.IdentityClient, principal string) (*Login, error) {
	password, err := identity.Password(ctx, &pb.PasswordRequest{Principal: principal})
	if kind := fault.KindOf(err); kind == fault.Denied || kind == fault.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	shown, err := identity.ShowPrincipal(ctx, &pb.ShowPrincipalRequest{Principal: principal})
	if err != nil && fault.KindOf(err) != fault.NotFound { // an operator need not be in the tree
		return nil, err
	}
	return &Login{Principal: principal, Status: shown.GetLogin(), Password: password}, nil
}

// Origin says where the user comes from. It is empty if that is not known.
func (l *Login) Origin() string {
	if l.Status == nil {
		return ""
	}
	if len(l.Status.Sources) == 0 {
		return "local account"
	}
	var sources []string
	for _, name := range l.Status.Sources {
		if name == l.Status.Directory {
			sources = append(sources, "LDAP directory "+name)
		} else {
			sources = append(sources, "login provider "+name)
		}
	}
	return strings.Join(sources, ", ")
}

// PasswordState says whether the user has a password, and who checks it.
func (l *Login) PasswordState() string {
	switch {
	case l.Password.Directory:
		return "checked by the directory"
	case l.Password.ManagedBy != "":
		return "none here: " + l.Password.ManagedBy + " manages the login"
	case l.Password.Set:
		return "set"
	}
	return "not set"
}

// TwoFactorState says whether the user has two-factor login.
func (l *Login) TwoFactorState() string {
	switch {
	case l.Password.ManagedBy != "" && !l.Password.Directory:
		return "up to the login provider"
	case l.Password.Codes:
		return "on"
	case l.Password.CodesRequired:
		return "off, but required: the user must set it up at the next login with a password"
	}
	return "off"
}

// DisabledBy says who disabled the user. It is empty if nobody did, or if that is not known.
func (l *Login) DisabledBy() string {
	switch disabling := l.Status.GetDisabling(); {
	case disabling.GetSource() == "":
		return disabling.GetBy()
	case disabling.Source == l.Status.Directory:
		return "the directory " + disabling.Source
	default:
		return "the source " + disabling.Source
	}
}

// EnableWarning says who disabled the user, and whether enabling will last. It is empty if there is nothing to say.
func (l *Login) EnableWarning() string {
	disabling := l.Status.GetDisabling()
	if disabling == nil {
		return ""
	}
	const lead = "the user was disabled"
	warning := lead
	if by := l.DisabledBy(); by != "" {
		warning += " by " + by
	}
	if disabling.Reason != "" {
		warning += " (" + disabling.Reason + ")"
	}
	switch directory := l.Status.Directory; {
	case directory != "" && disabling.Source == directory:
		return warning + ": the user's keys work only until the next sync disables the user again, unless the entry is corrected in the directory"
	case directory != "":
		return warning + ": if the entry in the directory " + directory + " is locked, expired or gone, the next sync disables the user again"
	case slices.Contains(l.Status.Sources, disabling.Source):
		return warning + ", which can do so again for the same reason"
	case warning == lead:
		return ""
	}
	return warning
}

// ResetWarning says what a directory's user keeps when two-factor login is removed. It is empty for other users.
func (l *Login) ResetWarning() string {
	if !l.Password.Directory {
		return ""
	}
	return "logins with two factors are revoked, but those from before two-factor login was set up stay, " +
		"as do the password in the directory and all keys; to end all logins and access keys: acquired identity revoke " + l.Principal
}
