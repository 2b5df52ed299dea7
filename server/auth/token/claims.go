package token

import (
	"encoding/json"
	"time"

	"acquired/proto/fault"
)

// This file parses the payload of the cluster's own credentials. Besides the standard JWT claims, a credential has
// "born", the subject's unique id, and "epoch", a counter that advances when the subject is renamed or all its
// credentials are revoked. An "actor" is a principal that obtained the credential on the subject's behalf.

// parse decodes and validates the payload of a credential, whose issuer must be name.
// It is strict even though the signature has been verified, in case the key has also signed something
// else. It rejects unknown claims, because they might restrict the credential.
func (c *verifiedToken) parse(name string, data []byte) error {
	members, err := parseObject(data)
	if err != nil {
		return fault.Unauthenticated.New("token payload %s", err)
	}
	known := []string{"iss", "aud", "sub", "jti", "iat", "exp", "nbf", "born", "epoch", "amr", "origin", "scope", "act"}
	if c.claims.Delegated {
		known = append(known, "roles", "node")
	}
	if !members.hasOnly(known...) {
		return fault.Unauthenticated.New("token has an unknown claim")
	}
	if issuer, _ := members.text("iss"); issuer != name {
		return fault.Unauthenticated.New("token issuer is not %s", name)
	}
	if err := c.parseTimes(members); err != nil {
		return err
	}
	if err := c.claims.parseSubject(members); err != nil {
		return err
	}
	c.claims.Audience, _ = members.text("aud")
	if c.claims.Audience != name {
		return fault.Unauthenticated.New("token audience must be exactly %s", name)
	}
	if err := c.claims.parseRoles(members); err != nil {
		return err
	}
	if problem := c.claims.problem(); problem != "" {
		return fault.Unauthenticated.New("token %s", problem)
	}
	return nil
}

// parseTimes reads the required claims "iat" and "exp", and the optional "nbf".
func (c *verifiedToken) parseTimes(members object) error {
	issued, ok := members.seconds("iat")
	if !ok {
		return fault.Unauthenticated.New("token issue time (iat) is missing or not in whole seconds")
	}
	expires, ok := members.seconds("exp")
	if !ok {
		return fault.Unauthenticated.New("token expiry (exp) is missing or not in whole seconds")
	}
	c.claims.IssuedAt = time.Unix(issued, 0).UTC()
	c.claims.ExpiresAt = time.Unix(expires, 0).UTC()
	if !members.has("nbf") {
		return nil
	}
	start, ok := members.seconds("nbf")
	if !ok {
		return fault.Unauthenticated.New("token start time (nbf) is not in whole seconds")
	}
	c.notBefore = time.Unix(start, 0).UTC()
	return nil
}

// parseSubject reads the claims that describe the subject, how it authenticated, and who vouched for it.
func (c *Claims) parseSubject(members object) error {
	// A missing claim is left empty here, and rejected later by Claims.problem.
	c.Subject, _ = members.text("sub")
	c.ID, _ = members.text("jti")
	var hasNodeID, hasEpoch bool
	c.NodeID, hasNodeID = members.unsigned("born")
	c.Epoch, hasEpoch = members.unsigned("epoch")
	if !hasNodeID || !hasEpoch {
		return fault.Unauthenticated.New(`token claims "born" and "epoch" are missing or not whole numbers`)
	}
	methods, ok := members.texts("amr")
	if !ok || len(methods) != 1 {
		return fault.Unauthenticated.New("token claim amr must list exactly one method")
	}
	c.Method = methods[0]
	c.Origin, ok = members.text("origin")
	if members.has("origin") && !ok {
		return fault.Unauthenticated.New("token origin must be a string")
	}
	c.Scope, ok = members.text("scope")
	if members.has("scope") && !ok {
		return fault.Unauthenticated.New("token scope must be a string")
	}
	return c.parseActors(members)
}

// parseActors flattens the nested "act" claims into c.Actors. The outermost is the most recent.
func (c *Claims) parseActors(members object) error {
	for members.has("act") {
		if len(c.Actors) == MaxActors {
			return fault.Unauthenticated.New("token has too many actors: the limit is %d", MaxActors)
		}
		actor, actorMembers, ok := parseActor(members["act"])
		if !ok {
			return fault.Unauthenticated.New("token actor %d is malformed: it must have a subject, born and epoch, and its only optional fields are session, key and actor", len(c.Actors)+1)
		}
		c.Actors = append(c.Actors, actor)
		members = actorMembers
	}
	return nil
}

// parseActor decodes one "act" claim. It also returns the claim's members, which may hold the next "act".
func parseActor(data json.RawMessage) (Actor, object, bool) {
	members, err := parseObject(data)
	if err != nil || !members.hasOnly("sub", "born", "epoch", "sid", "kid", "act") {
		return Actor{}, nil, false
	}
	subject, hasSubject := members.text("sub")
	nodeID, hasNodeID := members.unsigned("born")
	epoch, hasEpoch := members.unsigned("epoch")
	session, hasSession := members.text("sid")
	keyID, hasKeyID := members.text("kid")
	hasRequired := hasSubject && hasNodeID && hasEpoch
	areOptionalValid := hasSession == members.has("sid") && hasKeyID == members.has("kid")
	ok := hasRequired && areOptionalValid
	return Actor{Subject: subject, NodeID: nodeID, Epoch: epoch, Session: session, KeyID: keyID}, members, ok
}

// parseRoles reads the claims of a delegated credential: "node" and "roles".
func (c *Claims) parseRoles(members object) error {
	// Claims.problem later rejects a delegated credential without a node.
	c.Node, _ = members.text("node")
	if !members.has("roles") {
		return nil
	}
	roles, ok := members.texts("roles")
	if !ok {
		return fault.Unauthenticated.New("token roles must be a non-empty list")
	}
	c.Roles = roles
	return nil
}
