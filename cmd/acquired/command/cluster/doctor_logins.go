package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxListedNamesakes keeps a site whose local users all moved to a directory from drowning the other warnings.
const maxListedNamesakes = 20

// findShadowedLogins reports the users such as /user/uni/jdoe whose login belongs to /user/jdoe. A directory creates
// its users without asking, so nobody may have noticed.
func findShadowedLogins(ctx context.Context, c *client.Client) (found []finding) {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Seen), 3*doctorTimeout)
	defer cancel()
	owners := make(map[string]string)
	var nested []*pb.Person
	for page, err := range client.Pages(ctx, c.People.Search, &pb.SearchPeopleRequest{Limit: 1000}) {
		if errors.Is(err, fault.Denied) || fault.IsUnsupported(err) { // other findings explain these
			return nil
		}
		if err != nil {
			return []finding{{"", "logins", "the users' logins were not checked: " + err.Error(), "fix the other findings, and run doctor again"}}
		}
		for _, user := range page.People {
			if user.Path == "/user/"+user.Login {
				owners[user.Login] = user.Path
			} else if !user.Disabled {
				nested = append(nested, user)
			}
		}
	}

	for _, user := range nested {
		owner, isShadowed := owners[user.Login]
		if !isShadowed {
			continue
		}
		problem := fmt.Sprintf("%s and %s have the same login, and a password typed for %s is checked against the first", owner, user.Path, user.Login)
		advice := fmt.Sprintf("tell the second to log in as %s, or rename the first: acquired acl mv %s NAME", strings.TrimPrefix(user.Path, "/user/"), owner)
		found = append(found, finding{"", "logins", problem, advice})
	}
	if unlisted := len(found) - maxListedNamesakes; unlisted > 0 {
		more := finding{"", "logins", fmt.Sprintf("%d more users share a login", unlisted), "fix those above, and run doctor again"}
		return append(found[:maxListedNamesakes], more)
	}
	return found
}
