package oauthapi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/source"
	"acquired/fsm/tree"
)

const (
	scopeOpenID  = "openid"
	scopeProfile = "profile"
	scopeEmail   = "email"
	scopeGroups  = "groups"
	// scopeGateway asks for an access token that gateways accept, instead of one for the cluster's API.
	scopeGateway = "acquired.gateway"
)

var scopes = []string{scopeOpenID, scopeProfile, scopeEmail, scopeGroups, identity.ScopeOffline, identity.ScopeAPI, identity.ScopeRead, scopeGateway}

// parseScopes returns the requested scopes that a user can grant the client. It ignores unknown scopes, as OpenID
// Connect asks, except that it rejects an unknown "acquired.*" scope, which looks like a restriction of API access.
func parseScopes(c *identity.Client, text string) ([]string, error) {
	asked := strings.Fields(text)
	known := slices.DeleteFunc(slices.Clone(scopes), func(s string) bool { return !slices.Contains(asked, s) })
	switch {
	case slices.ContainsFunc(asked, func(s string) bool { return strings.HasPrefix(s, identity.ScopeAPI+".") && !slices.Contains(scopes, s) }):
		return nil, refuse("invalid_scope", "unknown scope: the only narrower form of the scope acquired is acquired.read")
	case identity.CallsAPI(known) && !c.API:
		return nil, refuse("invalid_scope", "the client is not registered for the scope acquired")
	case slices.Contains(known, scopeGateway) && !identity.CallsAPI(known):
		return nil, refuse("invalid_scope", "the scope acquired.gateway requires acquired or acquired.read too")
	case !slices.Contains(known, scopeOpenID) && !identity.CallsAPI(known):
		return nil, refuse("invalid_scope", "the scope must include openid or acquired")
	}
	return known, nil
}

// parseOwnScopes returns the scopes of a token that a client requests for its own workload.
func parseOwnScopes(text string) ([]string, error) {
	asked := strings.Fields(cmp.Or(text, identity.ScopeAPI))
	access := slices.DeleteFunc(slices.Clone(asked), func(s string) bool { return s == scopeGateway })
	if len(access) != 1 || !identity.CallsAPI(access) {
		return nil, refuse("invalid_scope", "the client_credentials grant requires the scope acquired or acquired.read, and allows acquired.gateway too")
	}
	if slices.Contains(asked, scopeGateway) {
		return append(access, scopeGateway), nil
	}
	return access, nil
}

// narrowScopes returns the scopes that a refresh asks for, or nil if it names none.
func narrowScopes(c *identity.Client, granted []string, text string) ([]string, error) {
	if text == "" {
		return nil, nil
	}
	asked, err := parseScopes(c, text)
	for _, scope := range asked {
		// A refresh may ask only for granted scopes, except that API access may be narrowed to read-only.
		if !slices.Contains(granted, scope) && (scope != identity.ScopeRead || !identity.CallsAPI(granted)) {
			return nil, refuse("invalid_scope", "a token refresh cannot add scopes")
		}
	}
	return asked, err
}

// subjectOf returns a principal's sub claim, given its unique id (NodeID). Unlike a path, that id survives renames and
// is never reused.
func subjectOf(nodeID uint64) string { return strconv.FormatUint(nodeID, 10) }

// userClaims returns the current claims about the grant's principal, limited to the grant's scopes.
func userClaims(v *command.ReadView, now int64, g *identity.Grant, c *identity.Client) object {
	claims := object{"sub": subjectOf(g.Principal.NodeID), "preferred_username": g.Principal.Path}
	if g.UserName != "" {
		claims["username"] = g.UserName
	}
	name, email := notify.ContactOf(v, g.Principal.Path, now)
	if name != "" && slices.Contains(g.Scopes, scopeProfile) {
		claims["name"] = name
	}
	// Many applications find a user's account by the email claim, so omit an address that is only used to receive
	// mail.
	identifies := notify.CheckEmail(email) == nil && !source.OnlyReceivesMail(v, g.Principal.Path, email)
	if identifies && slices.Contains(g.Scopes, scopeEmail) {
		claims["email"] = email
	}
	if slices.Contains(g.Scopes, scopeGroups) {
		claims["groups"] = groups(reportedRoles(v, now, g, c))
	}
	return claims
}

// reportedRoles returns the principal's roles that the grant shows to its client.
func reportedRoles(v *command.ReadView, now int64, g *identity.Grant, c *identity.Client) []path.Path {
	if !slices.Contains(g.Scopes, scopeGroups) {
		return nil
	}
	held := identity.HeldRoles(v, g.Principal.Path, now)
	return slices.DeleteFunc(held, func(role path.Path) bool { return !slices.ContainsFunc(c.Groups, role.Under) })
}

// claimsValidUntil returns the earliest of limit and the expiries of the principal's account and of the roles and
// memberships in userClaims.
func claimsValidUntil(v *command.ReadView, now int64, g *identity.Grant, c *identity.Client, limit int64) int64 {
	user, roles := &command.Caller{Principal: g.Principal.Path}, reportedRoles(v, now, g, c)
	limit = acl.HeldUntil(v, user, roles, now, limit)
	return acl.MemberUntil(v, user, roles, nil, limit)
}

// groups returns the groups claim: each role, and for a project's member role also the project's name. Roles begin
// with a slash and project names do not, so the two cannot be confused.
func groups(roles []path.Path) []string {
	names := []string{}
	for _, role := range roles {
		names = append(names, string(role))
		if role.Under(tree.ProjectRoles) && role.Base() == tree.MemberRole {
			names = append(names, strings.TrimPrefix(string(tree.ProjectOf(role)), string(tree.Projects)+"/"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
