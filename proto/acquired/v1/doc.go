// Package acquiredv1 contains the messages and gRPC services of the acquired API. It is generated from
// the .proto files beside it, and is usually imported as pb.
//
// Call it through [acquired/client], which finds the nodes, batches calls and retries them safely:
//
//	c, err := client.Open(ctx, "") // the command line's current context
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	balance, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/alice"})
//
// # Services
//
// Each service's client interface documents its calls and the permissions that they require.
//
// Identity and access:
//
//   - [IdentityClient]: logins and credentials of users and workloads.
//   - [PeopleClient]: user search and terms of use.
//   - [SourceClient]: the LDAP directories, OpenID providers and SAML providers that users come from.
//   - [OauthClient]: applications that use the cluster as their OpenID provider.
//   - [AclClient]: the access tree, roles and permission checks.
//   - [HistoryClient]: permissions at a time in the past.
//
// Projects and money:
//
//   - [ProjectClient]: projects and their members.
//   - [ClaimClient]: quotas, and the resources that projects hold.
//   - [RequestClient]: commands that wait for approval.
//   - [LedgerClient]: accounts, transfers, holds and invoices.
//   - [AllocationClient]: funds granted to a project for a period.
//   - [UsageClient]: metering, prices, bills and statements.
//
// Compute and storage:
//
//   - [JobClient]: queues, jobs and workers.
//   - [DriveClient]: drives and their versioned files.
//   - [BucketClient]: file stores, and temporary credentials for datasets in S3.
//
// The cluster itself:
//
//   - [ClusterClient]: status, membership, backups and upgrades.
//   - [NotifyClient]: mail and webhooks.
//   - [UserLimitClient]: per-user limits on shared capacity.
//   - [BatchClient]: many calls in one, either independent or as a transaction.
//
// # Conventions
//
//   - Any node accepts any call. A write that is retried with the same request id takes effect only once,
//     for as long as its response is stored: up to 15 minutes.
//   - Objects are named by paths, such as /user/alice and /project/climate.
//   - Ledger amounts are decimal strings in the unit of their asset, such as "12.50".
//   - Fields that end in UnixNanos are nanoseconds since 1970, and 0 means unset.
//   - Long lists are paged with a cursor, which [acquired/client.Pages] follows.
//   - Errors have a kind and machine-readable details: see [acquired/proto/fault].
//
// docs/reference/api.md describes the headers and the other conventions.
package acquiredv1
