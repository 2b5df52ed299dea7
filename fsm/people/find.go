package people

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/source"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Find returns the user that each name stands for.
var Find = command.DefineQuery(&Commands, "people.find", mayFind, find)

const (
	maxNames      = 1000
	maxCandidates = 20
	// maxGuessed is how many unknown names of one request get suggestions. Each is compared with every user.
	maxGuessed = 25
)

// The values of PersonMatch.reason.
const (
	unknown    = "unknown"
	ambiguous  = "ambiguous"
	unverified = "unverified"
)

func mayFind(r kv.Reader, req *pb.FindPeopleRequest) ([]command.Need, error) {
	if len(req.Names) > maxNames {
		return nil, fault.Invalid.New("too many names: %d given, and the limit is %d per call", len(req.Names), maxNames)
	}
	for _, name := range req.Names {
		if err := checkText(name); err != nil {
			return nil, err
		}
	}
	return command.Public(r, req)
}

// wanted is a typed name, taken apart.
type wanted struct {
	typed string
	// id is a path, a login or an address. In "Name <address>" and "Name (login)", it is the part in brackets.
	id string
	// label is the name before the brackets.
	label string
}

func parseWanted(typed string) wanted {
	typed = strings.TrimSpace(typed)
	w := wanted{typed: typed, id: strings.TrimPrefix(typed, "mailto:")}
	for _, brackets := range []string{"<>", "()"} {
		open := strings.LastIndexByte(typed, brackets[0])
		if open >= 0 && strings.HasSuffix(typed, brackets[1:]) {
			w.id, w.label = strings.TrimSpace(typed[open+1:len(typed)-1]), strings.Trim(typed[:open], `" `)
		}
	}
	return w
}

func (w wanted) isPath() bool {
	return strings.HasPrefix(w.id, "/") || strings.HasPrefix(w.id, "am://")
}

func (w wanted) address() string {
	if w.isPath() || notify.CheckEmail(w.id) != nil {
		return ""
	}
	return w.id
}

// finder answers one request. It reads the list of users at most once, and only if a name is no path, login or address.
type finder struct {
	*directory
	names []wanted
	all   []user
	// These indexes contain only the keys that the request asks for, and the users whom the caller sees. byName is
	// nil until all users have been read.
	byLogin, byAddress, byName map[string][]user
	// words[i] are the search words of all[i]. They are computed when the first name needs suggestions.
	words   [][]string
	guessed int
	// skipsFullNames is set if the list of users must not be read.
	skipsFullNames bool
}

func find(v *command.ReadView, req *pb.FindPeopleRequest) (*pb.FindPeopleResponse, error) {
	f := &finder{directory: directoryFor(v), byLogin: map[string][]user{}, byAddress: map[string][]user{}, skipsFullNames: req.SkipFullNames}
	for _, name := range req.Names {
		f.names = append(f.names, parseWanted(name))
	}
	res := &pb.FindPeopleResponse{}
	for i, w := range f.names {
		match := f.match(w)
		match.Name, match.Address = req.Names[i], w.address()
		res.Matches = append(res.Matches, match)
	}
	return res, nil
}

// lookUp adds an id in lower case to byLogin and byAddress. A login is the last segment of a path, or the path
// below /user.
func (f *finder) lookUp(id string) {
	_, isKnown := f.byLogin[id]
	if isKnown || id == "" {
		return
	}
	lastSegment := id[strings.LastIndexByte(id, '/')+1:]
	candidates := slices.Collect(tree.UsersWithAddress(f.v.View, id))
	for n := range tree.UsersWithName(f.v.View, lastSegment) {
		candidates = append(candidates, n.Path)
	}
	var withLogin, withAddress []user
	for u := range f.users(tree.Among(f.v, candidates, tree.Users, "")) {
		hasLogin := strings.ToLower(u.path.Base()) == id || strings.ToLower(u.belowUsers()) == id
		if hasLogin && f.sees(u.path) {
			withLogin = append(withLogin, u)
		}
		if strings.ToLower(u.email) == id && f.sees(u.path) {
			withAddress = append(withAddress, u)
		}
	}
	f.byLogin[id], f.byAddress[id] = withLogin, withAddress
}

// readAll fills all and byName, unless it has done so before.
func (f *finder) readAll() {
	if f.byName != nil {
		return
	}
	f.byName = map[string][]user{}
	for _, w := range f.names {
		f.byName[nameKey(w.typed)] = nil
	}
	for u := range f.users(tree.Subtree(f.v, tree.Users, "")) {
		f.all = append(f.all, u)
		key := nameKey(u.name)
		found, isWanted := f.byName[key]
		if isWanted && key != "" && f.sees(u.path) {
			f.byName[key] = append(found, u)
		}
	}
}

// match resolves one name. It tries logins, Unix names and addresses before display names, so that nobody can take
// over or block another user's login by choosing it as a display name.
func (f *finder) match(w wanted) *pb.PersonMatch {
	if w.isPath() {
		return f.matchPath(w)
	}
	identified, claiming := f.identified(w)
	if len(identified) > 0 {
		return f.oneOf(w, identified)
	}
	if len(claiming) > 0 {
		return f.refuse(unverified, "nobody has verified that the address "+fault.Quote(w.id)+" belongs to the user who gave it", claiming)
	}
	if f.skipsFullNames {
		return f.refuse(unknown, "no user that you can see matches "+fault.Quote(w.typed), nil)
	}
	f.readAll()
	named := f.byName[nameKey(w.typed)]
	switch {
	case len(named) == 0:
		return f.refuse(unknown, "no user that you can see matches "+fault.Quote(w.typed), f.similar(w))
	case len(named) == 1 && f.choseName(named[0]):
		return f.refuse(unverified, "a user goes by "+fault.Quote(w.typed)+", but anybody could have chosen that name", named)
	}
	return f.oneOf(w, named)
}

func (f *finder) matchPath(w wanted) *pb.PersonMatch {
	p, err := path.Parse(w.id)
	if err != nil || !identity.IsPrincipal(tree.Find(f.v, p)) || !f.sees(p) {
		return f.refuse(unknown, "no user that you can see is at "+fault.Quote(w.id), nil)
	}
	return &pb.PersonMatch{Person: f.describe(f.user(p))}
}

// identified returns the users who have the id as their login, Unix name or verified address, and those who
// only claim it as their address.
func (f *finder) identified(w wanted) (identified, claiming []user) {
	id := strings.ToLower(w.id)
	f.lookUp(id)
	for _, u := range f.byLogin[id] {
		// A login that looks like an address does not show that its user has that address.
		if w.address() != "" && !f.hasAddress(u, id) && source.ChoseLogin(f.v, u.path) {
			claiming = append(claiming, u)
		} else {
			identified = append(identified, u)
		}
	}
	add := func(u user) {
		if !slices.Contains(identified, u) {
			identified = append(identified, u)
		}
	}
	if p := identity.ByUnixName(f.v, w.id); p != "" && f.sees(p) {
		add(f.user(p))
	}
	for _, u := range f.byAddress[id] {
		// A hidden address matches only for callers who can add members to projects.
		if !acl.SeesAddress(f.v, u.path) && !f.addsMembers() {
			continue
		}
		if _, claimed := source.UnverifiedContact(f.v, u.path, u.name, u.email); claimed {
			claiming = append(claiming, u)
		} else {
			add(u)
		}
	}
	// "Ada Lovelace (ada)" tells two users with one login apart.
	labelled := slices.DeleteFunc(slices.Clone(identified), func(u user) bool { return nameKey(u.name) != nameKey(w.label) })
	if w.label != "" && len(labelled) == 1 && !f.choseName(labelled[0]) {
		return labelled, nil
	}
	return identified, claiming
}

func (f *finder) hasAddress(u user, address string) bool {
	return strings.EqualFold(u.email, address) && !source.OnlyReceivesMail(f.v, u.path, u.email)
}

// choseName reports whether the user may have chosen the display name, here or at a login provider.
func (f *finder) choseName(u user) bool {
	fromProvider, _ := source.UnverifiedContact(f.v, u.path, u.name, u.email)
	return fromProvider || notify.ChoseOwnName(f.v, u.path, f.v.Time)
}

func (f *finder) oneOf(w wanted, found []user) *pb.PersonMatch {
	if len(found) > 1 {
		return f.refuse(ambiguous, strconv.Itoa(len(found))+" users match "+fault.Quote(w.typed), found)
	}
	return &pb.PersonMatch{Person: f.describe(found[0])}
}

func (f *finder) refuse(reason, problem string, candidates []user) *pb.PersonMatch {
	match := &pb.PersonMatch{Reason: reason, Problem: problem}
	for _, u := range candidates[:min(len(candidates), maxCandidates)] {
		match.Candidates = append(match.Candidates, f.describe(u))
	}
	return match
}

// similar returns the users whose login or name contains the typed words, or else resembles them.
func (f *finder) similar(w wanted) []user {
	text := w.typed
	if w.address() != "" {
		text = w.label
	}
	typed := wordsOf(text)
	if len(typed) == 0 || f.guessed == maxGuessed {
		return nil
	}
	f.guessed++
	if f.words == nil {
		for _, u := range f.all {
			f.words = append(f.words, wordsOf(u.belowUsers()+" "+u.path.Base()+" "+u.name))
		}
	}
	var containing, resembling []user
	for i, u := range f.all {
		if !resembles(typed, f.words[i]) || !f.sees(u.path) {
			continue
		}
		if !containsAll(strings.Join(f.words[i], " "), typed) {
			resembling = append(resembling, u)
		} else if containing = append(containing, u); len(containing) == maxCandidates {
			break
		}
	}
	if len(containing) > 0 {
		return containing
	}
	return resembling
}
