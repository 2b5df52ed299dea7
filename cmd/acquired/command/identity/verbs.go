package identity

import (
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

var (
	listKeys = cli.Verb{
		Method: pb.Identity_SigningKeys_FullMethodName,
		Use:    "keys",
		Short:  "List the keys that sign credentials, or revoke one",
		Traits: cli.Reads | cli.Watchable,
		Long: `keys lists the keys that sign credentials. A "published" key will sign soon, the
"active" key signs now, and credentials of a "retiring" key are valid until they
expire.`,
		Example: "  acquired identity keys",
		Shows:   "key=id state created_unix active_unix expires_unix",
	}
	revokeKey = cli.Verb{
		Method:  pb.Identity_RevokeSigningKey_FullMethodName,
		Use:     "revoke ID",
		Short:   "Revoke a signing key and all credentials that it signed",
		Confirm: true,
		Says:    "Revoked signing key {id}",
		Example: "  acquired identity keys revoke QVFaHpDbQh6-RMreERRa7wnGNGNJ45We7OaU-1De4Tg",
		Hint:    cli.HintList("acquired identity keys"),
	}
	listIssuers = cli.Verb{
		Method:  pb.Identity_Issuers_FullMethodName,
		Use:     "list",
		Short:   "List the trusted external issuers",
		Traits:  cli.Reads | cli.Watchable,
		Example: "  acquired identity issuer list",
		Print:   printIssuers,
	}
	removeIssuer = cli.Verb{
		Method:  pb.Identity_RemoveIssuer_FullMethodName,
		Use:     "rm ISSUER",
		Short:   "Remove an external issuer, and refuse its tokens immediately",
		Says:    "Removed issuer {issuer}",
		Example: "  acquired identity issuer rm https://sso.example.org",
		Hint:    cli.HintList("acquired identity issuer list"),
	}
	revokeCredentials = cli.Verb{
		Method:   pb.Identity_Revoke_FullMethodName,
		Use:      "revoke PRINCIPAL",
		Short:    "Revoke a principal's logins, access keys and certificates",
		Everyday: true,
		Says:     "Revoked the credentials of {principal}[ for session {session}]",
		SaysWith: map[string]string{"logins_only": "Ended the logins of {principal}"},
		Long: `revoke invalidates every login, access key and certificate issued to the principal so far.
Its shares, invitations and open requests end too.

--logins-only ends all sessions, and keeps the rest.
--session revokes one session, by the id that whoami and inspect show.

The principal can log in again with its password or ssh key. To prevent that, use identity disable.`,
		Example: "  acquired identity revoke /user/alice",
		Flags: map[string]string{
			"session":     "revoke only this session (default: everything)",
			"logins-only": "end all sessions, but keep access keys, certificates and shares",
		},
		Hint: cli.HintVisible,

		ArgTypes: argtype.Args{argtype.Principal},
	}
)
