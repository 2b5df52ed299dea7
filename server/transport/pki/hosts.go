package pki

import (
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"

	"acquired/proto/fault"
)

// maxHost is the maximum length of a DNS name.
const maxHost = 253

// ValidateHost checks that a node's certificate can have the host name or IP address. If not, it returns
// fault.Invalid. Wildcards are refused.
func ValidateHost(host string) error {
	if _, err := netip.ParseAddr(host); err == nil {
		return nil
	}
	name := canonicalName(host)
	isInvalid := func(label string) bool {
		return ValidateName("label", strings.ReplaceAll(label, "_", "x")) != nil // Docker allows "_"
	}
	if len(name) > maxHost || slices.ContainsFunc(strings.Split(name, "."), isInvalid) {
		return fault.Invalid.New("%q is neither a host name nor an IP address", host)
	}
	return nil
}

func canonicalName(host string) string { return strings.TrimSuffix(strings.ToLower(host), ".") }

// addHost adds a host name or IP address to a certificate that already has its node's internal names.
func addHost(certificate *x509.Certificate, cluster, host string) error {
	if err := ValidateHost(host); err != nil {
		return err
	}
	if address, err := netip.ParseAddr(host); err == nil {
		ip := net.IP(address.AsSlice())
		if !ip.IsUnspecified() && !slices.ContainsFunc(certificate.IPAddresses, ip.Equal) {
			certificate.IPAddresses = append(certificate.IPAddresses, ip)
		}
		return nil
	}
	name := canonicalName(host)
	if slices.Contains(certificate.DNSNames, name) {
		return nil
	}
	if strings.HasSuffix(name, "."+ServerName(cluster)) {
		return fault.Invalid.New("the name %q would let one node pass for another", host)
	}
	certificate.DNSNames = append(certificate.DNSNames, name)
	return nil
}
