package person

import (
	"context"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A user's login is the last part of the path, so /user/jdoe and /user/uni/jdoe have the same one. It then stands for
// only one of them, and the other's attempts count as that user's wrong passwords.

const usersPrefix = "/user/"

// CheckNewLogin refuses the name of a new user, such as jdoe or uni/jdoe, if another user has its login. It accepts
// every full path, and finds only the users that the caller may View.
func CheckNewLogin(ctx context.Context, people pb.PeopleClient, name string) error {
	if IsPath(name) {
		return nil
	}
	wanted := usersPrefix + name
	exists, namesakes, err := findNamesakes(ctx, people, wanted)
	if err != nil {
		return err
	}
	if exists || len(namesakes) == 0 { // for an existing user the write decides: it may be a retry
		return nil
	}
	purpose := "to take the login over"
	if strings.Contains(name, "/") {
		purpose = "for a user who logs in as " + name
	}
	refusal := fault.Exists.New("%s already has the login %s: choose another, or give the full path %s %s", namesakes[0], path.Base(name), wanted, purpose)
	return refusal.With("path", wanted)
}

// NamesakeWarning says who must type which login if a new user shares it with others. Otherwise it returns "".
func NamesakeWarning(ctx context.Context, people pb.PeopleClient, user string) string {
	login, isUser := strings.CutPrefix(user, usersPrefix)
	if !isUser {
		return ""
	}
	_, namesakes, _ := findNamesakes(ctx, people, user) // the user has been created, with or without the warning
	// A login that differs in case is easily mistaken, but stands for its own user.
	namesakes = slices.DeleteFunc(namesakes, func(other string) bool { return path.Base(other) != path.Base(user) })
	if len(namesakes) == 0 {
		return ""
	}
	if strings.Contains(login, "/") {
		return "the login " + path.Base(login) + " also belongs to " + someOf(namesakes) + ", so the new user must log in as " + login
	}
	var logins []string
	for _, namesake := range namesakes {
		logins = append(logins, strings.TrimPrefix(namesake, usersPrefix))
	}
	return "the new user has the login " + login + ", so " + someOf(namesakes) + " must log in as " + someOf(logins)
}

// findNamesakes reports whether a user exists, and returns the paths of the others with that login.
func findNamesakes(ctx context.Context, people pb.PeopleClient, user string) (exists bool, namesakes []string, err error) {
	login := path.Base(user)
	found, err := people.Find(ctx, &pb.FindPeopleRequest{Names: []string{user, login}, SkipFullNames: true})
	if err != nil {
		return false, nil, err
	}
	byPath, byLogin := found.Matches[0], found.Matches[1]
	for _, other := range slices.Concat([]*pb.Person{byLogin.Person}, byLogin.Candidates) {
		if other != nil && other.Path != user && strings.EqualFold(other.Login, login) {
			namesakes = append(namesakes, other.Path)
		}
	}
	return byPath.Person != nil, namesakes, nil
}
