// Package pki issues and verifies a cluster's certificates, and builds the TLS configurations of its nodes.
//
// A cluster has one certificate authority ([Authority]), or two during a rotation. Each certificate that
// it issues has exactly one [Identity], which decides the protocols that its holder may use:
//
//	acquired://CLUSTER/node/ID
//	acquired://CLUSTER/operator/NAME
//	acquired://CLUSTER/principal/user/x    (for the principal /user/x)
//
// Node certificates also have DNS names derived from the cluster and node ids. Standard TLS verification
// therefore proves which node answered, whatever its address. Connections to these names require TLS 1.3.
// For stock clients, a node's certificate also has its hosts. New keys are ECDSA P-256.
// Those of v0.9 and earlier are Ed25519, and any mix of the two works.
//
// # Files
//
//   - Issuing certificates (start here): authority.go, identity.go, names.go
//   - Using them on a node: credentials.go, tls.go, key_file.go
//   - Client certificates whose validity the cluster has extended: renewed.go
//   - Separate CAs, for certificates that only other services accept: issuer.go
package pki
