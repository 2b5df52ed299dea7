package cluster

import (
	"crypto/x509"
	"net"
	"slices"
	"strings"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// certificateOf returns the certificate with which a node answered a call.
func certificateOf(node peer.Peer) *x509.Certificate {
	info, ok := node.AuthInfo.(credentials.TLSInfo)
	if !ok || len(info.State.PeerCertificates) == 0 {
		return nil
	}
	return info.State.PeerCertificates[0]
}

// diagnoseCertificates warns of certificates that stock clients refuse. Nodes and our own clients accept them.
func diagnoseCertificates(nodes []examinedNode) (warnings []finding) {
	shared := sharedNames(nodes)
	for _, n := range nodes {
		if n.certificate == nil {
			continue
		}
		var flaws []string
		if n.certificate.PublicKeyAlgorithm == x509.Ed25519 {
			flaws = append(flaws, "has an Ed25519 key")
		}
		isCovered := func(name string) bool { return n.certificate.VerifyHostname(name) == nil }
		if missing := slices.DeleteFunc(append([]string{n.host()}, shared...), isCovered); len(missing) > 0 {
			flaws = append(flaws, "is not valid for "+strings.Join(missing, ", "))
		}
		if len(flaws) > 0 {
			problem := "other gRPC and HTTPS clients may refuse its certificate, which " + strings.Join(flaws, " and ")
			advice := "check its address in DIR/" + n.ID + "/agent.yaml, run acquired cluster renew --files DIR, and copy node.crt and node.key to its machine"
			warnings = append(warnings, finding{n.ID, "certificate", problem, advice})
		}
	}
	return warnings
}

// sharedNames returns the names and addresses that most nodes' certificates have, except for the nodes' own hosts.
func sharedNames(nodes []examinedNode) (shared []string) {
	counts := make(map[string]int)
	for _, n := range nodes {
		if n.certificate == nil {
			continue
		}
		for _, name := range n.certificate.DNSNames {
			counts[name]++
		}
		for _, address := range n.certificate.IPAddresses {
			counts[address.String()]++
		}
	}
	for _, n := range nodes {
		delete(counts, n.host())
	}
	for name, count := range counts {
		if 2*count > len(nodes) {
			shared = append(shared, name)
		}
	}
	slices.Sort(shared)
	return shared
}

func (n examinedNode) host() string {
	host, _, _ := net.SplitHostPort(n.Address)
	return strings.TrimSuffix(strings.ToLower(host), ".")
}
