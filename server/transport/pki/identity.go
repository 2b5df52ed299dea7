package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"acquired/fsm/identity"
)

// Role is the kind of holder that a certificate identifies.
type Role string

const (
	// RoleNode is a server of the cluster, which the other nodes trust.
	RoleNode Role = "node"
	// RoleOperator is a person or program that administers the cluster.
	RoleOperator Role = "operator"
	// RolePrincipal is a user or workload of the access tree.
	RolePrincipal Role = "principal"
)

// scheme is the scheme of the URI that holds a certificate's identity.
const scheme = "acquired"

// Identity identifies the holder of a certificate. It is encoded as the URI acquired://CLUSTER/ROLE/NAME.
type Identity struct {
	Cluster string
	Role    Role
	// Name is the id of a node, the name of an operator, or the path of a
	// principal.
	Name string
}

// IdentityOf returns the identity in a certificate, without verifying its signature. The certificate must
// have exactly one URI name, in exactly the form that this package issues.
func IdentityOf(certificate *x509.Certificate) (Identity, error) {
	if len(certificate.URIs) != 1 {
		return Identity{}, fmt.Errorf("the certificate has %d URI names, but must have exactly one, for its identity", len(certificate.URIs))
	}
	rest, ok := strings.CutPrefix(certificate.URIs[0].String(), scheme+"://")
	if !ok {
		return Identity{}, fmt.Errorf("the certificate's URI name has the scheme %q, but must have %q", certificate.URIs[0].Scheme, scheme)
	}
	parts := strings.SplitN(rest, "/", 3)
	if len(parts) != 3 {
		return Identity{}, errors.New("the certificate's identity must have the form acquired://CLUSTER/ROLE/NAME")
	}
	found := Identity{Cluster: parts[0], Role: Role(parts[1]), Name: parts[2]}
	if found.Role == RolePrincipal {
		found.Name = "/" + found.Name
	}
	if err := found.validate(); err != nil {
		return Identity{}, fmt.Errorf("identity in certificate: %w", err)
	}
	return found, nil
}

func (i Identity) validate() error {
	if i.Role != RoleNode && i.Role != RoleOperator && i.Role != RolePrincipal {
		return fmt.Errorf("role %q must be %q, %q or %q", i.Role, RoleNode, RoleOperator, RolePrincipal)
	}
	if err := ValidateName("cluster id", i.Cluster); err != nil {
		return err
	}
	if i.Role == RolePrincipal {
		return validatePrincipal(i.Name)
	}
	return ValidateName(i.nameLabel(), i.Name)
}

// validatePrincipal checks that name is a principal's path in canonical form.
func validatePrincipal(name string) error {
	p, err := identity.ParsePrincipal(name)
	if err != nil {
		return err
	}
	if string(p) != name {
		return fmt.Errorf("principal %q must be written as %s", name, p)
	}
	return nil
}

// nameLabel describes the Name of a node or operator in error messages.
func (i Identity) nameLabel() string {
	if i.Role == RoleNode {
		return "node id"
	}
	return "operator name"
}

func (i Identity) uri() *url.URL {
	return &url.URL{Scheme: scheme, Host: i.Cluster, Path: "/" + string(i.Role) + "/" + strings.TrimPrefix(i.Name, "/")}
}
