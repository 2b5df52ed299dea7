package idp

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// headStart is how long a server has to answer before the next server is tried in parallel.
const headStart = time.Second

// Servers returns the URLs of an LDAP source, in order of preference.
func Servers(c *pb.SourceConfig) []string { return append([]string{c.Url}, c.FallbackUrls...) }

type dialed struct {
	directory *Directory
	err       error
}

// DialLDAP connects to the first of the source's servers that answers, for a user who is waiting. The
// connection is closed when ctx ends.
func DialLDAP(ctx context.Context, c *pb.SourceConfig, password string) (*Directory, error) {
	servers := Servers(c)
	results := make(chan dialed, len(servers))
	var failures []error
	for started := 0; len(failures) < len(servers); {
		var overdue <-chan time.Time
		if started < len(servers) {
			server := servers[started]
			go func() {
				directory, err := DialServer(ctx, c, server, password)
				results <- dialed{directory, err}
			}()
			started++
			overdue = time.After(headStart)
		}
		select {
		case <-overdue:
		case result := <-results:
			if result.err == nil {
				go closeLate(results, started-len(failures)-1)
				return result.directory, nil
			}
			failures = append(failures, result.err)
		}
	}
	return nil, explainFailures(servers, failures)
}

// closeLate closes the connections that lost the race.
func closeLate(results <-chan dialed, pending int) {
	for range pending {
		if result := <-results; result.err == nil {
			result.directory.Close()
		}
	}
}

// explainFailures picks the error to report when all servers have failed. It prefers a refusal, which an admin can
// correct, to a server that did not answer. It sorts the failures first, so that the same failures always give the
// source the same status.
func explainFailures(servers []string, failures []error) error {
	slices.SortFunc(failures, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	for _, err := range failures {
		if len(failures) == 1 || !errors.Is(err, fault.Unavailable) {
			return err
		}
	}
	return down("every server of the directory ("+strings.Join(servers, ", ")+")", failures[0])
}

// Content is all users and groups of a directory.
type Content struct {
	Users  []User
	Groups []*Group
	// Server is the URL of the server that they were read from.
	Server string
}

// ReadDirectory reads all users and groups from one server. Unlike DialLDAP, it moves on to the next server only
// after a server has failed, because no user is waiting and a replica may be behind.
func ReadDirectory(ctx context.Context, c *pb.SourceConfig, password string) (Content, error) {
	servers := Servers(c)
	var failures []error
	for _, server := range servers {
		directory, err := DialServer(ctx, c, server, password)
		if err == nil {
			content := Content{Server: server}
			content.Users, content.Groups, err = directory.ReadAll()
			directory.Close()
			if !errors.Is(err, fault.Unavailable) {
				return content, err
			}
		}
		if ctx.Err() != nil {
			return Content{}, err
		}
		failures = append(failures, err)
	}
	return Content{}, explainFailures(servers, failures)
}

// CheckServers checks the source's settings with each server. Some may be down, but not all.
func CheckServers(ctx context.Context, c *pb.SourceConfig, password string) error {
	servers := Servers(c)
	var silent []error
	for _, server := range servers {
		directory, err := DialServer(ctx, c, server, password)
		if err == nil {
			err = directory.CheckBase()
			directory.Close()
		}
		if errors.Is(err, fault.Unavailable) {
			silent = append(silent, err)
		} else if err != nil {
			return err
		}
	}
	if len(silent) == len(servers) {
		return explainFailures(servers, silent)
	}
	return nil
}
