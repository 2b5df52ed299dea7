package sourceapi

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
)

// This file links a login through an OpenID or SAML provider to the same person's entry in an LDAP directory, so that
// both lead to one principal. The two are matched by user name, or by the value of the source's link attribute.

// addIdentifiers copies the user's identifiers and link values, by which the account is recognized, into want.
func (p *planner) addIdentifiers(want *statev1.SourceUser, user idp.User) {
	for _, one := range user.Identifiers {
		want.Identifiers = append(want.Identifiers, &statev1.SourceIdentifier{Id: strings.ToValidUTF8(one.ID, "\x00"), Reassignable: one.Reassignable})
	}
	for _, value := range user.LinkValues {
		switch {
		case len(value) > source.MaxLinkValue || !utf8.ValidString(value):
			p.skip(user.Name, "a value of %s is not text of at most %d bytes", p.source.config.Link, source.MaxLinkValue)
		case value != "":
			want.LinkValues = append(want.LinkValues, value)
		}
	}
	slices.Sort(want.LinkValues)
	if len(want.LinkValues) > source.MaxLinkValues {
		p.skip(user.Name, "only %d of the %d values of %s are used", source.MaxLinkValues, len(want.LinkValues), p.source.config.Link)
		want.LinkValues = want.LinkValues[:source.MaxLinkValues]
	}
}

// An entrySearch asks a directory for the entry of a login through a provider.
type entrySearch struct {
	directory string
	// values are all spellings of what the provider sent, in lower case.
	values []string
	byName bool
	// known is set if the account is linked already.
	known bool
}

// newEntrySearch returns the search for an account, or nil if there is no directory to ask.
func (p *planner) newEntrySearch(want *statev1.SourceUser) *entrySearch {
	s := p.source
	realm := s.Realm(p.tx)
	if s.Kind == source.LDAP || realm.Directory == nil {
		return nil
	}
	lookup := s.LookupOf(want)
	search := &entrySearch{
		directory: realm.Directory.Name, byName: lookup.ByName || realm.Directory.Config(p.tx).Link == "", known: s.Principal(p.tx, want.Id) != "",
	}
	for _, key := range lookup.Keys {
		search.values = append(search.values, realm.Spellings(key)...)
	}
	for _, one := range want.Identifiers {
		search.known = search.known || s.Principal(p.tx, one.Id) != ""
	}
	return search
}

// choose returns the entry of the login among those that the directory found, or nil.
func (q *entrySearch) choose(found []idp.User) (*idp.User, error) {
	// LDAP matching also ignores spaces and character width, but a provider may treat such names as different people.
	// Keep only the entries that match exactly, apart from ASCII case.
	found = slices.DeleteFunc(found, func(entry idp.User) bool {
		values := entry.LinkValues
		if q.byName {
			values = []string{entry.Name}
		}
		return !slices.ContainsFunc(values, func(value string) bool { return slices.Contains(q.values, source.LowerASCII(value)) })
	})
	switch {
	case len(found) == 1:
		return &found[0], nil
	case len(found) > 1 && !q.known:
		return nil, fault.Denied.New("ambiguous account: %d entries of the directory %s match your account; ask an admin to link it", len(found), q.directory)
	}
	return nil, nil
}

// convertLogin returns the desired state of the account of a login. For a provider, the state includes the user's
// current directory entry, because the name may have belonged to someone else at the last sync.
func (a *API) convertLogin(ctx context.Context, s loaded, user idp.User) (*statev1.SourceUser, error) {
	want, search, err := a.prepareLogin(s, user)
	if err != nil || search == nil {
		return want, err
	}
	directory, err := a.loadLatest(ctx, search.directory)
	var found []idp.User
	if err == nil && len(search.values) > 0 {
		found, err = searchDirectory(ctx, directory, search)
	}
	switch {
	case err != nil && search.known: // a linked account can rely on the last sync
		return want, nil
	case err != nil:
		return nil, fault.Denied.New("your first login must be checked with the directory %s, which is unavailable: try again later", search.directory)
	}
	entry, err := search.choose(found)
	if want.DirectoryAsked = true; entry == nil {
		return want, err
	}
	want.Entry, _, err = a.prepareLogin(directory, *entry)
	if err != nil && search.known { // the directory's workload is disabled, which need not stop the provider
		want.DirectoryAsked = false
		return want, nil
	}
	return want, err
}

// prepareLogin converts an account with a view that is closed before any directory is asked.
func (a *API) prepareLogin(s loaded, user idp.User) (*statev1.SourceUser, *entrySearch, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	plan, err := newPlanner(v, s)
	if err != nil {
		return nil, nil, err
	}
	want := plan.convert(user)
	want.Locked = want.Locked || !plan.admits(user)
	return want, plan.newEntrySearch(want), nil
}

func searchDirectory(ctx context.Context, s loaded, search *entrySearch) ([]idp.User, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*idp.Timeout)
	defer cancel()
	directory, err := idp.DialLDAP(ctx, s.config, s.secret)
	if err != nil {
		return nil, err
	}
	defer directory.Close()
	return directory.FindLinked(search.values, search.byName)
}
