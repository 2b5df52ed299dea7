package oauthapi

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/server/auth/authn"
)

// When an authorization request sends the user to log in, these parameters of our own replace prompt and max_age.
// Otherwise the request would ask for yet another login when the user returns. A user who edits the parameters gains
// nothing, because the client checks auth_time.
const (
	// loginAfter is the time at which the user was sent to log in, in Unix seconds.
	loginAfter  = "login_after"
	loginPrompt = "login_prompt"
	loginMaxAge = "login_max_age"
)

// providerSkew is how many seconds the clock of a user's identity provider may be behind.
const providerSkew = 60

// loginPrompts returns the values of prompt that ask for a new login.
func loginPrompts(prompt string) []string {
	asked := strings.Fields(prompt)
	return slices.DeleteFunc([]string{"login", "select_account"}, func(value string) bool { return !slices.Contains(asked, value) })
}

func parseMaxAge(text string) (seconds int64, ok bool) {
	parsed, err := strconv.ParseUint(text, 10, 32)
	return int64(parsed), err == nil
}

// needsLogin reports whether the user must log in, because the client wants a more recent login or another user. It
// returns an error if the user has just logged in for this request and still does not satisfy the client.
func (a *authorization) needsLogin(user *command.Caller, now int64) (bool, error) {
	authenticated := authn.LoginTime(user.Origin, user.Issued) / 1e9
	otherUser := a.hintedSubject != "" && a.hintedSubject != subjectOf(user.NodeID)
	maxAge, hasMaxAge := parseMaxAge(a.query.Get("max_age"))
	// On the first visit, the request still has the client's own max_age and prompt.
	if hasMaxAge && (authenticated == 0 || authenticated < now/1e9-maxAge) || len(loginPrompts(a.query.Get("prompt"))) > 0 {
		return true, nil
	}
	sent, err := strconv.ParseInt(a.query.Get(loginAfter), 10, 64)
	if err != nil {
		return otherUser, nil
	}
	maxAge, hasMaxAge = parseMaxAge(a.query.Get(loginMaxAge))
	askedAgain := slices.Contains(loginPrompts(a.query.Get(loginPrompt)), "login")
	if askedAgain {
		maxAge = 0
	}
	switch {
	// The session is older than the redirect to the login page, so the user has not logged in since.
	case user.Issued/1e9 < sent:
		return true, nil
	case otherUser:
		return false, refuse("login_required", "the user who logged in is not the one in id_token_hint")
	case hasMaxAge && authenticated == 0:
		return false, refuse("login_required", "the identity provider did not report when the user logged in")
	// The session is new, but the identity provider relied on a login that is older than the client allows.
	case (hasMaxAge || askedAgain) && authenticated != 0 && authenticated < sent-maxAge-providerSkew:
		return false, refuse("login_required", "the identity provider did not ask the user to log in again")
	}
	return false, nil
}

// afterLogin returns the URL of the request, rewritten so that any login after now can satisfy it.
func (a *authorization) afterLogin(now int64) string {
	query := maps.Clone(a.query)
	query.Del("max_age")
	query.Del("prompt")
	if slices.Contains(a.prompt, "consent") {
		query.Set("prompt", "consent")
	}
	if maxAge := a.query.Get("max_age"); maxAge != "" {
		query.Set(loginMaxAge, maxAge)
	}
	if prompts := loginPrompts(a.query.Get("prompt")); len(prompts) > 0 {
		query.Set(loginPrompt, strings.Join(prompts, " "))
	}
	query.Set(loginAfter, strconv.FormatInt(now/1e9-1, 10)) // another node's clock may be slightly behind
	return AuthorizePath + "?" + query.Encode()
}

// Demands returns the prompt and max_age to pass on to an identity provider, if the page after the login
// is an authorization request that has them.
func Demands(next string) (prompt, maxAge string) {
	encoded, ok := strings.CutPrefix(next, AuthorizePath+"?")
	query, err := url.ParseQuery(encoded)
	if !ok || err != nil {
		return "", ""
	}
	if seconds, ok := parseMaxAge(query.Get(loginMaxAge)); ok {
		maxAge = strconv.FormatInt(seconds, 10)
	}
	return strings.Join(loginPrompts(query.Get(loginPrompt)), " "), maxAge
}
