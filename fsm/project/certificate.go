package project

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// IssueCertificate records the serial number of a new certificate for a member. The node that serves the call
// signs the certificate only afterwards, so every certificate that exists can be revoked.
var IssueCertificate = command.Since(2, command.Audited(
	command.Define(&Commands, "project.issue_certificate", mayIssueCertificate, issueCertificate), noteIssueCertificate))

// RevokeCertificates puts certificates on the revocation list of the project.
var RevokeCertificates = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "project.revoke_certificates", mayRevokeCertificates, revokeCertificates)), noteRevokeCertificates))

// Certificates lists a member's unexpired certificates.
var Certificates = command.DefineQuery(&Commands, "project.certificates", maySeeCertificates, listCertificates)

// Certificate is the record of a member's certificate. Times are log times in nanoseconds since 1970.
type Certificate struct {
	// Serial has the expiry time in its prefix, so certificates are sorted by expiry.
	Serial string
	// Project and Holder are node ids (tree.Node.NodeID). Principal is the holder's path in the certificate.
	Project, Holder  uint64
	Principal        path.Path
	Created, Expires int64
	// Revoked is when this certificate was revoked, or 0. Use RevokedAt, which also covers other causes.
	Revoked int64
}

func (c *Certificate) fields(f kv.Fields) kv.Fields {
	return f.Text(&c.Serial).Uint(&c.Project, &c.Holder).Path(&c.Principal).Int(&c.Created, &c.Expires, &c.Revoked)
}

var certificates = kv.NewTable(&Schema, "project/certificate", (*Certificate).fields,
	func(c Certificate) kv.StringKey { return kv.StringKey(c.Serial) }, 0)

var (
	certificatesIn = kv.NewIndex(&Schema, certificates, "project/certificate_in", func(c Certificate, add func(nodeKey)) { add(nodeKey(c.Project)) })
	certificatesOf = kv.NewIndex(&Schema, certificates, "project/certificate_of", func(c Certificate, add func(path.Path)) { add(c.Principal) })
)

// Limits of certificates.
const (
	// MaxCertificates is the maximum number of unexpired certificates for one member of a project.
	MaxCertificates = 100
	// MaxRequest is the maximum size of a certificate signing request, in bytes.
	MaxRequest = 16 << 10

	secondsPerDay   = 24 * 60 * 60
	defaultLifetime = 30 * secondsPerDay
	maxLifetime     = 366 * secondsPerDay
	// maxPruned is the maximum number of expired certificates that are deleted when one is issued.
	maxPruned = 16
)

func mayIssueCertificate(_ kv.Reader, req *pb.IssueCertificateRequest) ([]command.Need, error) {
	if n := len(req.Request); n < 1 || n > MaxRequest {
		return nil, fault.Invalid.New("a certificate request must be 1 to %d bytes long, not %d", MaxRequest, n)
	}
	if s := req.LifetimeSeconds; s < 0 || s > maxLifetime {
		return nil, fault.Invalid.New("the lifetime of a certificate must be 1 to %d seconds (366 days), not %d", maxLifetime, s)
	}
	return requireView(req.Project)
}

// resolveHolder returns the project and the principal of a request about certificates. An empty name means the
// caller. Any other principal requires Admin on the project.
func resolveHolder(r kv.Reader, caller *command.Caller, now int64, projectName, name string) (p, principal path.Path, err error) {
	if name == "" {
		name = string(caller.Principal)
	}
	p, principal, err = parseProjectAndPrincipal(projectName, name)
	if err != nil {
		return "", "", err
	}
	if _, err := findProject(r, p); err != nil {
		return "", "", err
	}
	if principal == caller.Principal {
		return p, principal, nil
	}
	return p, principal, acl.Allow(r, caller, now, []command.Need{{Operation: command.Admin, Path: p}})
}

// issueCertificate is the body of IssueCertificate. The holder must be an enabled member of the project.
func issueCertificate(tx *command.Tx, req *pb.IssueCertificateRequest) (*pb.IssueCertificateResponse, error) {
	p, principal, err := resolveHolder(tx, &tx.Caller, tx.Time, req.Project, req.Principal)
	if err != nil {
		return nil, err
	}
	if err := identity.MayOutlast(&tx.Caller, principal); err != nil {
		return nil, err
	}
	if !isMember(tx, principal, p) {
		return nil, fault.NotFound.New("%s is not a member of the project %s", principal, p).With("path", string(principal))
	}
	if identity.Disabled(tx, principal) {
		return nil, fault.Conflict.New("%s is disabled", principal).With("path", string(principal))
	}
	if err := CheckNotArchived(tx, p); err != nil {
		return nil, err
	}
	pruneCertificates(tx)
	projectNode, holderNode := tree.Find(tx, p), tree.Find(tx, principal)
	unexpired := slices.Collect(unexpiredCertificates(tx, projectNode, principal, tx.Time))
	if n := len(unexpired); n >= MaxCertificates {
		return nil, fault.Exhausted.New("%s has reached the limit of %d certificates for %s: wait until one expires", principal, n, p).With("path", string(principal))
	}
	lifetime := req.LifetimeSeconds
	if lifetime == 0 {
		lifetime = defaultLifetime
	}
	// The caller has the private key, and the end of the caller's own membership would not revoke the
	// certificate. So it must not outlast the caller's permission.
	if tx.Format >= ownEndFormat && principal != tx.Caller.Principal {
		if err := acl.CheckGrantEnd(tx, command.Admin, p, tx.Time+lifetime*calendar.Second); err != nil {
			return nil, err
		}
	}
	cert := Certificate{Project: projectNode.NodeID, Holder: holderNode.NodeID, Principal: principal, Created: tx.Time, Expires: tx.Time + lifetime*1e9}
	if err := identity.MayIssue(tx, principal, cert.Expires); err != nil {
		return nil, err
	}
	// The authority's key may be older than this state. Hashing in the time keeps the serial distinct from
	// those that other states issued with that key.
	seed := kv.AppendUint(nil, projectNode.NodeID)
	seed = kv.AppendInt(seed, tx.Time)
	seed = command.AppendID(seed, tx.NewID())
	hash := sha256.Sum256(seed)
	// The serial is hexadecimal: a fixed 10, the expiry in seconds, and ten bytes of the hash.
	cert.Serial = fmt.Sprintf("10%010X%X", cert.Expires/1e9, hash[:10])
	certificates.Put(tx.Tx, cert)
	return &pb.IssueCertificateResponse{Index: tx.Index, Serial: cert.Serial, ExpiresUnixNanos: cert.Expires}, nil
}

// pruneCertificates deletes a few expired certificates, of any project. They sort first in the table.
func pruneCertificates(tx *command.Tx) {
	var expired []kv.StringKey
	for c := range certificates.All(tx) {
		if c.Expires > tx.Time || len(expired) == maxPruned {
			break
		}
		expired = append(expired, kv.StringKey(c.Serial))
	}
	for _, serial := range expired {
		certificates.Delete(tx.Tx, serial)
	}
}

// unexpiredCertificates yields a principal's unexpired certificates in a project, including revoked ones.
func unexpiredCertificates(r kv.Reader, projectNode *tree.Node, principal path.Path, now int64) iter.Seq[Certificate] {
	return func(yield func(Certificate) bool) {
		for c := range certificatesOf.Scan(r, principal, nil, false) {
			if c.Project == projectNode.NodeID && c.Expires > now && !yield(c) {
				return
			}
		}
	}
}

// revocation revokes all certificates of a project that were issued up to the log time at.
type revocation struct {
	project nodeKey
	at      int64
}

func (r *revocation) fields(f kv.Fields) kv.Fields { return f.Uint((*uint64)(&r.project)).Int(&r.at) }

var revocations = kv.NewTable(&Schema, "project/certificates_revoked", (*revocation).fields,
	func(r revocation) nodeKey { return r.project }, 0)

// RevokedAt reports whether and when the certificate was revoked: individually, with all those of its project,
// or because its holder was revoked or disabled. If the holder was removed or renamed, at is the time of issue.
func (c *Certificate) RevokedAt(r kv.Reader) (at int64, revoked bool) {
	projectWide, _ := revocations.Get(r, nodeKey(c.Project))
	causes := []int64{c.Revoked, projectWide.at, identity.RevokedAt(r, c.Principal), identity.DisabledAt(r, c.Principal)}
	for _, at := range causes {
		// A cause revokes only the certificates that existed at its time. A time of 0 means that it never occurred.
		if at >= c.Created {
			return at, true
		}
	}
	return c.Created, !c.hasHolder(r)
}

// hasHolder reports whether the holder still has the name that is in the certificate.
func (c *Certificate) hasHolder(r kv.Reader) bool {
	n := tree.Find(r, c.Principal)
	return n != nil && n.NodeID == c.Holder
}

func mayRevokeCertificates(_ kv.Reader, req *pb.RevokeCertificatesRequest) ([]command.Need, error) {
	return requireView(req.Project)
}

// revokeCertificates revokes one certificate, those of one member, or all those of the project.
func revokeCertificates(tx *command.Tx, req *pb.RevokeCertificatesRequest) (*pb.RevokeCertificatesResponse, error) {
	res := &pb.RevokeCertificatesResponse{Index: tx.Index}
	if req.Serial != "" {
		return res, revokeSerial(tx, req)
	}
	if req.Principal != "" {
		p, principal, err := resolveHolder(tx, &tx.Caller, tx.Time, req.Project, req.Principal)
		if err == nil {
			revokeCertificatesOf(tx, p, principal)
		}
		return res, err
	}
	p, err := parseProject(req.Project)
	if err != nil {
		return nil, err
	}
	if _, err := findProject(tx, p); err != nil {
		return nil, err
	}
	if err := acl.Allow(tx, &tx.Caller, tx.Time, []command.Need{{Operation: command.Admin, Path: p}}); err != nil {
		return nil, err
	}
	revocations.Put(tx.Tx, revocation{nodeKey(tree.Find(tx, p).NodeID), tx.Time})
	return res, nil
}

// revokeSerial revokes one certificate. A caller without permission gets the same fault as for an unknown serial.
func revokeSerial(tx *command.Tx, req *pb.RevokeCertificatesRequest) error {
	notFound := fault.NotFound.New("%s has no certificate %.40q", req.Project, req.Serial)
	p, err := parseProject(req.Project)
	if err != nil {
		return err
	}
	principal, _ := path.Parse(req.Principal)
	projectNode := tree.Find(tx, p)
	c := certificates.Ref(tx, kv.StringKey(strings.ToUpper(req.Serial)))
	isInProject := projectNode != nil && c != nil && c.Project == projectNode.NodeID
	if !isInProject || (req.Principal != "" && principal != c.Principal) {
		return notFound
	}
	if _, _, err := resolveHolder(tx, &tx.Caller, tx.Time, req.Project, string(c.Principal)); err != nil {
		return notFound
	}
	revokeCertificate(tx, *c)
	return nil
}

func revokeCertificate(tx *command.Tx, c Certificate) {
	if c.Revoked == 0 {
		c.Revoked = tx.Time
		certificates.Put(tx.Tx, c)
	}
}

// revokeCertificatesOf revokes a principal's unexpired certificates in a project, such as when it leaves.
func revokeCertificatesOf(tx *command.Tx, p, principal path.Path) {
	revokeAll(tx, unexpiredCertificates(tx, tree.Find(tx, p), principal, tx.Time))
}

func revokeAll(tx *command.Tx, all iter.Seq[Certificate]) {
	for _, c := range slices.Collect(all) {
		revokeCertificate(tx, c)
	}
}

// revokeOnRename permanently revokes the certificates issued to either name. RevokedAt reports them as
// revoked while the holder has another name, and renaming the holder back must not undo that.
func revokeOnRename(tx *command.Tx, from, to path.Path) error {
	if tx.Format >= 3 && identity.IsPrincipalPath(from) {
		revokeAll(tx, certificatesOf.Scan(tx, from, nil, false))
		revokeAll(tx, certificatesOf.Scan(tx, to, nil, false))
	}
	return nil
}

func maySeeCertificates(_ kv.Reader, req *pb.CertificatesRequest) ([]command.Need, error) {
	return requireView(req.Project)
}

func listCertificates(v *command.ReadView, req *pb.CertificatesRequest) (*pb.CertificatesResponse, error) {
	p, principal, err := resolveHolder(v, &v.Caller, v.Time, req.Project, req.Principal)
	if err != nil {
		return nil, err
	}
	res := &pb.CertificatesResponse{}
	for c := range unexpiredCertificates(v, tree.Find(v, p), principal, v.Time) {
		shown := &pb.Certificate{Serial: c.Serial, CreatedUnixNanos: c.Created, ExpiresUnixNanos: c.Expires}
		if at, revoked := c.RevokedAt(v); revoked {
			shown.RevokedUnixNanos = at
		}
		res.Certificates = append(res.Certificates, shown)
	}
	return res, nil
}

// CertificateNamed returns the certificate with the given serial, and false if it is unknown or revoked.
func CertificateNamed(r kv.Reader, serial string) (Certificate, bool) {
	c, ok := certificates.Get(r, kv.StringKey(serial))
	if ok {
		_, revoked := c.RevokedAt(r)
		ok = !revoked
	}
	return c, ok
}

// Revoked yields the entries of a project's revocation list: the serial and the revocation time of each
// revoked certificate that has not expired.
func Revoked(v *command.ReadView, authority Authority) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for c := range certificatesIn.Scan(v, nodeKey(authority.NodeID), nil, false) {
			if c.Expires <= v.Time {
				continue
			}
			if at, revoked := c.RevokedAt(v); revoked && !yield(c.Serial, at) {
				return
			}
		}
	}
}

// Authority identifies a project's certificate authority. A later project at the same path has a different one.
type Authority struct {
	Path    path.Path
	NodeID  uint64
	Created int64
}

// AuthorityOf returns the certificate authority of the project with the given path.
func AuthorityOf(r kv.Reader, name string) (Authority, error) {
	p, err := parseProject(name)
	if err != nil {
		return Authority{}, err
	}
	proj, err := findProject(r, p)
	if err != nil {
		return Authority{}, err
	}
	return Authority{Path: p, NodeID: tree.Find(r, p).NodeID, Created: proj.created}, nil
}

// PublishedAuthority is AuthorityOf for anonymous callers, who must not learn which projects exist.
// For a project that does not exist it returns a placeholder, which never issues a certificate.
func PublishedAuthority(r kv.Reader, name string) (Authority, error) {
	authority, err := AuthorityOf(r, name)
	if fault.KindOf(err) == fault.NotFound {
		p, err := parseProject(name)
		return Authority{Path: p}, err
	}
	return authority, err
}

// InheritCertificates copies the running cluster's certificates and revocations into a state that is being
// restored, so that revoked certificates stay revoked. It does nothing unless both have the same authorities.
func InheritCertificates(tx *command.Tx, cluster kv.Reader) {
	clusterSeed, _ := identity.CurrentSeed(cluster)
	restoredSeed, ok := identity.CurrentSeed(tx)
	if !ok || restoredSeed.ID != clusterSeed.ID {
		return
	}
	for c := range certificates.All(cluster) {
		// The backup may bring back the holder whose removal revoked the certificate.
		if at, revoked := c.RevokedAt(cluster); revoked && c.hasHolder(tx) && !c.hasHolder(cluster) {
			c.Revoked = at
		}
		if restored := certificates.Ref(tx, kv.StringKey(c.Serial)); restored == nil || restored.Revoked == 0 {
			certificates.Put(tx.Tx, c)
		}
	}
	for r := range revocations.All(cluster) {
		if restored, _ := revocations.Get(tx, r.project); r.at > restored.at {
			revocations.Put(tx.Tx, r)
		}
	}
}

func noteIssueCertificate(req *pb.IssueCertificateRequest) *command.Note {
	return newNote("issue a certificate of "+req.Project, req.Project, req.Principal)
}

func noteRevokeCertificates(req *pb.RevokeCertificatesRequest) *command.Note {
	what := "revoke certificates of " + req.Project
	if req.Serial != "" {
		what = "revoke certificate " + req.Serial + " of " + req.Project
	}
	return newNote(what, req.Project, req.Principal)
}

// CountCertificates returns the number of certificates that are neither expired nor revoked.
func CountCertificates(v *command.ReadView) (n uint64) {
	for c := range certificates.All(v) {
		if _, revoked := c.RevokedAt(v); !revoked && v.Time < c.Expires {
			n++
		}
	}
	return n
}
