package person

import (
	"context"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckNewLogin refuses the name of a new user if it is the login of a user in a directory, such as /user/uni/NAME.
// The new /user/NAME would take that login over. It accepts every name with a slash, and finds only the users that
// the caller may View.
func CheckNewLogin(ctx context.Context, people pb.PeopleClient, name string) error {
	if strings.Contains(name, "/") {
		return nil
	}
	wanted := "/user/" + name
	matches, err := Match(ctx, people, []string{wanted, name})
	if err != nil {
		return err
	}
	byPath, byName := matches[0], matches[1]
	if byPath.Person != nil { // the write decides: it may be a retry
		return nil
	}
	for _, user := range slices.Concat([]*pb.Person{byName.Person}, byName.Candidates) {
		if user != nil && strings.EqualFold(user.Login, name) {
			refusal := fault.Exists.New("%s already has the login %s: choose another, or give the full path %s to take the login over", user.Path, name, wanted)
			return refusal.With("path", wanted)
		}
	}
	return nil
}
