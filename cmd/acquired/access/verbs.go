package access

import (
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

var (
	capabilities = cli.Verb{
		Method:  pb.Acl_Capabilities_FullMethodName,
		Use:     "capabilities PATH",
		Short:   "List the operations that a principal may do on a path",
		Example: "  acquired acl capabilities /data/physics --principal /user/alice",
		Flags:   map[string]string{"principal": principalHelp},
		Hint:    cli.HintVisible,
	}
	listKeys = cli.Verb{
		Method: pb.Identity_SigningKeys_FullMethodName,
		Use:    "keys",
		Short:  "List the keys that sign credentials, or revoke one",
		Long: `keys lists the keys that sign credentials. A "published" key will sign soon, the
"active" key signs now, and credentials of a "retiring" key are valid until they
expire.`,
		Example: "  acquired identity keys",
		Shows:   "key=id state created_unix active_unix expires_unix",
	}
	revokeKey = cli.Verb{
		Method:  pb.Identity_RevokeSigningKey_FullMethodName,
		Use:     "revoke ID",
		Short:   "End a signing key and all credentials that it signed",
		Example: "  acquired identity keys revoke QVFaHpDbQh6-RMreERRa7wnGNGNJ45We7OaU-1De4Tg",
		Hint:    cli.HintList("acquired identity keys"),
	}
	listIssuers = cli.Verb{
		Method:  pb.Identity_Issuers_FullMethodName,
		Use:     "list",
		Short:   "List the trusted outside issuers",
		Example: "  acquired identity issuer list",
		Print:   printIssuers,
	}
	removeIssuer = cli.Verb{
		Method:  pb.Identity_RemoveIssuer_FullMethodName,
		Use:     "rm ISSUER",
		Short:   "Stop trusting an outside issuer: its tokens are refused at once",
		Example: "  acquired identity issuer rm https://sso.example.org",
		Hint:    cli.HintList("acquired identity issuer list"),
	}
	revokeCredentials = cli.Verb{
		Method: pb.Identity_Revoke_FullMethodName,
		Use:    "revoke PRINCIPAL",
		Short:  "End the credentials of a principal",
		Long: `revoke ends everything that was issued to the principal so far, or with --session only
that session, as whoami and inspect show it. The principal may log in again.`,
		Example: "  acquired identity revoke /user/alice",
		Flags:   map[string]string{"session": "end this session alone (default: all)"},
		Hint:    cli.HintVisible,
	}
)
