package idp

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-ldap/ldap/v3"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	defaultUserFilter  = "(|(objectClass=inetOrgPerson)(objectClass=posixAccount)(&(objectClass=user)(objectCategory=person)))"
	defaultGroupFilter = "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup)(objectClass=group))"

	// pageSize is within the default limits of OpenLDAP and Active Directory.
	pageSize = 500
	// maxEntries bounds the result of one search.
	maxEntries  = 500_000
	pageTimeout = time.Minute
)

var (
	// For the id and the name, the first listed attribute that an entry has is used.
	idAttributes   = []string{"entryUUID", "nsUniqueId", "objectGUID"}
	nameAttributes = []string{"sAMAccountName", "uid"}

	userAttributes = []string{"mail", "displayName", "cn", "gidNumber", "sshPublicKey", "ipaSshPubKey"}

	attributeInBraces = regexp.MustCompile(`^\{[A-Za-z][A-Za-z0-9-]*\}$`)
)

// Directory is a connection to an LDAP server, bound as the source's account. It never writes.
type Directory struct {
	// URL is that of the server.
	URL string

	config   *pb.SourceConfig
	password string
	conn     *ldap.Conn
	unwatch  func() bool
}

func checkLDAP(c *pb.SourceConfig, server string) (*url.URL, error) {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "ldap" && u.Scheme != "ldaps" || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return nil, fault.Invalid.New("the URL of a directory must be ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS")
	}
	if c.UserName != "" && !attributeInBraces.MatchString(c.UserName) {
		return nil, fault.Invalid.New("the user name of an LDAP source must be one attribute in braces, such as {uid}")
	}
	if c.UnixName != "" && c.UnixName != noUnixName && !attributeInBraces.MatchString(c.UnixName) {
		return nil, fault.Invalid.New("the Unix name of an LDAP source must be one attribute in braces, such as {uid}, or none")
	}
	for _, base := range []string{c.Base, userBase(c), GroupBase(c)} {
		if _, err := ldap.ParseDN(base); err != nil {
			return nil, fault.Invalid.New("the search base %s is not a DN: %v", fault.Quote(base), err)
		}
	}
	for _, filter := range []string{c.UserFilter, c.GroupFilter} {
		if _, err := ldap.CompileFilter(cmp.Or(filter, "(cn=*)")); err != nil {
			return nil, fault.Invalid.New("%s is not an LDAP filter: %v", fault.Quote(filter), err)
		}
	}
	return u, nil
}

// DialServer connects to one server with TLS and binds. The connection is closed when ctx ends.
func DialServer(ctx context.Context, c *pb.SourceConfig, server, password string) (*Directory, error) {
	u, err := checkLDAP(c, server)
	if err != nil {
		return nil, err
	}
	config, err := tlsConfig(c.Ca)
	if err != nil {
		return nil, err
	}
	config.ServerName = u.Hostname()
	port := cmp.Or(u.Port(), map[string]string{"ldap": ldap.DefaultLdapPort, "ldaps": ldap.DefaultLdapsPort}[u.Scheme])
	deadline := time.Now().Add(Timeout)
	raw, err := (&net.Dialer{Deadline: deadline}).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		return nil, down("the directory "+server, err)
	}
	d := &Directory{URL: server, config: c, password: password, unwatch: context.AfterFunc(ctx, func() { _ = raw.Close() })}
	_ = raw.SetDeadline(deadline) // a closed connection fails below
	if u.Scheme == "ldaps" {
		secure := tls.Client(raw, config)
		err, d.conn = secure.HandshakeContext(ctx), ldap.NewConn(secure, true)
		d.conn.Start()
	} else {
		d.conn = ldap.NewConn(raw, false)
		d.conn.Start()
		err = d.conn.StartTLS(config)
	}
	if err != nil {
		d.Close()
		return nil, d.explainHandshake(err)
	}
	d.conn.SetTimeout(pageTimeout)
	if err := d.bind(); err != nil {
		d.Close()
		return nil, err
	}
	_ = raw.SetDeadline(time.Time{})
	return d, nil
}

func (d *Directory) explainHandshake(err error) error {
	if refused := explainTLS(d.URL, err); refused != nil {
		return refused
	}
	if strings.Contains(err.Error(), "x509: ") { // StartTLS does not wrap the error
		return fault.Conflict.New("the certificate of %s is not trusted (%v): specify its CA with --ca-file", d.URL, err)
	}
	if isDown(err) {
		return down("the directory "+d.URL, err)
	}
	return fault.Conflict.New("%s does not support TLS, which is required for sending passwords: %v", d.URL, err)
}

// isDown reports whether an error means that the server is unreachable or busy, rather than that it refused the
// request.
func isDown(err error) bool {
	answer, ok := errors.AsType[*ldap.Error](err)
	return !ok || answer.ResultCode >= ldap.ErrorNetwork || answer.ResultCode == ldap.LDAPResultBusy || answer.ResultCode == ldap.LDAPResultUnavailable
}

func (d *Directory) explain(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case isDown(err):
		return down("the directory "+d.URL, err)
	case ldap.IsErrorWithCode(err, ldap.LDAPResultSizeLimitExceeded):
		return fault.Conflict.New("%s hit the directory's size limit: let the bind DN page through all entries", action)
	}
	return fault.Conflict.New("%s failed: %s", action, strings.TrimRight(err.Error(), ": "))
}

func (d *Directory) bind() error {
	switch {
	case d.config.BindDn == "":
		return d.explain("the anonymous bind", d.conn.UnauthenticatedBind(""))
	case d.password == "":
		return fault.Invalid.New("a bind DN requires a password (--secret-file)")
	}
	return d.explain("the bind as "+d.config.BindDn, d.conn.Bind(d.config.BindDn, d.password))
}

// Close closes the connection.
func (d *Directory) Close() {
	d.unwatch()
	_ = d.conn.Close()
}

// CheckBase checks that the search bases exist.
func (d *Directory) CheckBase() error {
	for _, base := range slices.Compact([]string{userBase(d.config), GroupBase(d.config)}) {
		_, err := d.conn.Search(ldap.NewSearchRequest(base, ldap.ScopeBaseObject, ldap.NeverDerefAliases, 0, 0, false, "(objectClass=*)", []string{"1.1"}, nil))
		if err != nil {
			return d.explain("reading the base "+base, err)
		}
	}
	return nil
}

// CheckPassword binds as the user. It returns why the directory refuses, or "" if it accepts.
func (d *Directory) CheckPassword(user User, password string) (refusal string, err error) {
	if password == "" { // that would be an anonymous bind, which succeeds
		return "empty password", nil
	}
	switch err := d.conn.Bind(user.DN, password); {
	case err != nil && isDown(err):
		return "", d.explain("", err)
	case err != nil:
		return "the directory refused the password: " + strings.TrimRight(err.Error(), ": "), nil
	}
	// Bind as the source's account again for later searches.
	return "", d.bind()
}

// search visits all matching entries, page by page. If it returns an error, some entries may not have been visited.
func (d *Directory) search(what, base, filter string, attributes []string, visit func(*ldap.Entry)) error {
	paging := ldap.NewControlPaging(pageSize)
	req := ldap.NewSearchRequest(base, ldap.ScopeWholeSubtree, ldap.NeverDerefAliases, 0, 0, false, filter, attributes, []ldap.Control{paging})
	for count := 0; ; {
		page, err := d.conn.Search(req)
		if err != nil {
			return d.explain("the search for "+what, err)
		}
		if count += len(page.Entries); count > maxEntries {
			return fault.Exhausted.New("the directory has more than %d %s: narrow the base or the filter", maxEntries, what)
		}
		for _, entry := range page.Entries {
			if !isCompatCopy(entry.DN, base) {
				visit(entry)
			}
		}
		next, _ := ldap.FindControl(page.Controls, ldap.ControlTypePaging).(*ldap.ControlPaging)
		if next == nil || len(next.Cookie) == 0 {
			return nil
		}
		paging.SetCookie(next.Cookie)
	}
}

func (d *Directory) nameAttributes() []string {
	if d.config.UserName != "" {
		return []string{strings.Trim(d.config.UserName, "{}")}
	}
	return nameAttributes
}

// account is a user together with the POSIX attributes (uid, gidNumber) by which groups can refer to the user.
type account struct {
	User
	uids []string
	gid  string
}

func (d *Directory) searchUsers(filter string) (found []account, err error) {
	attributes := slices.Concat(idAttributes, []string{"uid"}, d.nameAttributes(), d.unixNameAttributes(), d.linkAttributes(), userAttributes, validityAttributes)
	now := time.Now()
	err = d.search("users", userBase(d.config), "(&"+cmp.Or(d.config.UserFilter, defaultUserFilter)+filter+")", attributes, func(e *ldap.Entry) {
		a := accountOf(e, d.nameAttributes())
		a.UnixName = nameOf(e, d.unixNameAttributes())
		a.LinkValues = d.linkValues(e)
		a.FromFallback = d.URL != d.config.Url
		a.readEndDates(e, now)
		found = append(found, a)
	})
	return found, err
}

// accountOf converts an entry. It ignores the case of attribute names, as LDAP does.
func accountOf(e *ldap.Entry, nameAttributes []string) account {
	value, values := e.GetEqualFoldAttributeValue, e.GetEqualFoldAttributeValues
	return account{uids: values("uid"), gid: value("gidNumber"), User: User{
		DN: e.DN, ID: idOf(e), Name: nameOf(e, nameAttributes),
		Email: value("mail"), DisplayName: cmp.Or(value("displayName"), value("cn")),
		SSHKeys: slices.Concat(values("sshPublicKey"), values("ipaSshPubKey")),
		Locked:  lockedByAdmin(e),
	}}
}

func idOf(e *ldap.Entry) string {
	value := e.GetEqualFoldAttributeValue
	return cmp.Or(value("entryUUID"), value("nsUniqueId"), hex.EncodeToString(e.GetEqualFoldRawAttributeValue("objectGUID")))
}

// nameOf returns a value of the first of the attributes that the entry has. LDAP values have no order, so among
// several values it chooses the one that begins the entry's DN, or else the smallest.
func nameOf(e *ldap.Entry, attributes []string) string {
	for _, attribute := range attributes {
		names := e.GetEqualFoldAttributeValues(attribute)
		if len(names) == 0 {
			continue
		}
		for _, name := range names {
			if len(names) == 1 || strings.HasPrefix(strings.ToLower(e.DN), strings.ToLower(attribute+"="+name+",")) {
				return name
			}
		}
		return slices.Min(names)
	}
	return ""
}

// FindUser returns the one entry that the directory matches to a typed name, with its groups. The
// error is NotFound if there is none, or more than one.
func (d *Directory) FindUser(name TypedName) (User, error) {
	found, err := d.searchTyped(name)
	switch {
	case err != nil:
		return User{}, err
	case len(found) == 0:
		return User{}, fault.NotFound.New("user not found: no entry below %s matches the user filter and has that name as its %s", userBase(d.config), strings.Join(d.nameAttributes(), " or "))
	case len(found) > 1:
		return User{}, fault.NotFound.New("the user name is ambiguous: %d entries have that name, such as %s and %s", len(found), found[0].DN, found[1].DN)
	}
	user := found[0].User
	groups, err := d.groupsOf(found[0])
	user.setGroups(groups)
	return user, err
}

// ReadAll returns all users with their groups, and all groups. It fails rather than return a part.
func (d *Directory) ReadAll() ([]User, []*Group, error) {
	accounts, err := d.searchUsers("")
	if err != nil {
		return nil, nil, err
	}
	index, err := d.readGroups()
	if err != nil {
		return nil, nil, err
	}
	users := make([]User, len(accounts))
	for i, a := range accounts {
		users[i] = a.User
		users[i].setGroups(index.groupsOf(a))
	}
	return users, index.groups, nil
}
