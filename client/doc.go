// Package client calls a cluster of acquired from a Go program.
//
// Dial needs the addresses of some nodes, the id of the cluster, the certificate of its
// authority, with which nodes prove that they belong to it, and a proof of who calls: a
// certificate, or a token such as one from Identity.Login.
//
//	c, err := client.Dial(ctx, client.Config{
//		Addresses: []string{"node1:7400", "node2:7400"},
//		Cluster:   "research",
//		CA:        ca,
//		Token:     token,
//	})
//
// A Client has one field for each service of the API. A write answers with the index at which
// it took effect. Later reads by the same client see it, whichever node answers:
//
//	paid, err := c.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: transfers})
//	balance, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/alice"})
//
// WithRead chooses another freshness for one call.
//
// LoadContext gives the Config of a context of the command line. An empty name is the context
// that the variable ACQUIRED_CONTEXT or "acquired context use" chose:
//
//	config, err := client.LoadContext("")
//
// The programs in the folder examples do so: a service that checks before it serves, one that
// charges, and one that watches.
//
// # Credentials
//
// A credential lives for an hour or less. A program that runs longer gives the client an ssh
// key, or a function of its own in Config.Renew. The client then gets a new credential in time:
//
//	key, err := ssh.ParsePrivateKey(pem)
//	config = config.Stranger() // not as whom the context says
//	config.SSHKey, config.Principal = key, "/workload/storage"
//
// A service calls as one of its users with WithToken:
//
//	me, err := c.Identity.Whoami(client.WithToken(ctx, token), &pb.WhoamiRequest{})
//
// # Retries
//
// If a node is away, has no leader or is too slow, the client makes the call again at another
// node, until its context ends. A write has the same request id each time, so the cluster
// recognises it: it takes effect at most once, and the answer is that of the first time. Every
// other refusal is final and is returned at once. A long query, such as a report, stays at its node
// for as long as that serves other reads.
//
// Simultaneous writes and short reads are sent in batches. This does not change what they mean, and
// a single call is not delayed. A call with its own token, gRPC metadata, call options or trace is
// sent alone. Config.Interceptors see every call before it is batched.
//
// # Errors
//
// Every error of a call is a fault: errors.Is(err, fault.NotFound) holds for a thing that does
// not exist. A call without an answer in time ends with fault.Unavailable, and fault.OutcomeOf
// says what became of the write. Definite: it was not applied and never will be. Unknown: it
// was sent, and may have been applied, or may be applied later. To find out, make the same call
// again with the same request id. For this, choose the id beforehand with WithRequestID and
// keep it. Reads are always definite. If the caller's context ended the call, the fault also
// matches context.Canceled or context.DeadlineExceeded.
//
// # Compatibility
//
// Programs that use this package continue to build and work with later versions of it, and with
// every version of the cluster that speaks acquired.v1. Config and the messages may gain
// fields, whose zero value means the old behaviour. So write a Config with the names of its
// fields. Client may gain fields and methods, and faults may gain kinds and details. The text
// of messages may change, but not their kinds.
package client
