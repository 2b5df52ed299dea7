package people

import (
	"cmp"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Search lists the users that match a text.
var Search = command.DefineQuery(&Commands, "people.search", maySearch, search)

func maySearch(r kv.Reader, req *pb.SearchPeopleRequest) ([]command.Need, error) {
	if err := checkText(req.Text); err != nil {
		return nil, err
	}
	if req.Under == "" {
		return command.Public(r, req)
	}
	under, err := path.Parse(req.Under)
	if err == nil && !tree.Users.Covers(under) {
		err = fault.Invalid.New("cannot search for users in %[2]s: the path must be %[1]s or below it", tree.Users, under)
	}
	return []command.Need{{Operation: command.View, Path: under}}, err
}

func search(v *command.ReadView, req *pb.SearchPeopleRequest) (*pb.SearchPeopleResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	var after path.Path
	if req.Cursor != "" {
		if after, err = path.Parse(req.Cursor); err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	under, _ := path.Parse(cmp.Or(req.Under, string(tree.Users)))
	selection, err := acl.SelectByAnnotations(v, req.Selector, identity.IsPrincipal)
	if err != nil {
		return nil, err
	}
	d, words := directoryFor(v), wordsOf(req.Text)
	res := &pb.SearchPeopleResponse{Selected: req.Selector != ""}
	for u := range d.users(selection.Filter(v, candidates(v.View, words, under, after), under, after)) {
		if req.Disabled && !identity.Disabled(v, u.path) || !d.contains(u, words) || !d.sees(u.path) {
			continue
		}
		if len(res.People) == limit {
			res.Cursor = res.People[limit-1].Path
			break
		}
		res.People = append(res.People, d.describe(u))
	}
	return res, nil
}

// contains reports whether each word is in what the caller may know of a user. A hidden address must not
// match, or it could be spelled out letter by letter.
func (d *directory) contains(u user, words []string) bool {
	login := u.belowUsers()
	if len(words) == 1 && strings.HasPrefix(words[0], "/") {
		login = string(u.path)
	}
	public := fold(login + " " + u.name)
	if containsAll(public, words) {
		return true
	}
	return u.email != "" && containsAll(public+" "+fold(u.email), words) && acl.SeesAddress(d.v, u.path)
}

// belowUsers returns the path without "/user/".
func (u user) belowUsers() string { return strings.TrimPrefix(string(u.path), string(tree.Users)+"/") }
