package identity

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// sourceWarnings returns the reasons why logins through a newly saved source may fail. registerURL is the URL to
// register with the provider, if any. The source is already saved, so checks that cannot be run are skipped;
// "identity source try" covers them.
func sourceWarnings(ctx context.Context, c *client.Client, saved *pb.SourceConfig, registerURL string) []string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	listed, _ := c.Source.List(ctx, &pb.SourcesRequest{})
	warnings := missingLinkWarnings(listed, saved)
	for _, stored := range listed.GetSources() {
		if stored.Source.Name == saved.Name && stored.Source.NoGuests && !saved.NoGuests {
			warnings = append(warnings, "source "+saved.Name+" still admits no guests: choose --guests or --no-guests")
		}
	}
	if isAddressOfOneNode(ctx, c, registerURL) {
		warnings = append(warnings, "without https.url, each node's console has its own address, and "+registerURL+
			" is the leader's: register it with the port of the console that you open, or set https.url on all nodes")
	}
	if saved.Kind == "openid" {
		tried, _ := c.Source.Try(ctx, &pb.TrySourceRequest{Name: saved.Name})
		for _, check := range tried.GetChecks() {
			if check.Step == "client" && check.Failed {
				warnings = append(warnings, "logins will fail: "+cli.Printable(check.Result))
			}
		}
	}
	return warnings
}

// missingLinkWarnings warns of each provider that shares its users with an LDAP source but has no --link. The
// saved source may be either of the two.
func missingLinkWarnings(listed *pb.SourcesResponse, saved *pb.SourceConfig) []string {
	var warnings []string
	for _, other := range listed.GetSources() {
		provider, directory := saved, other.Source
		if saved.Kind == "ldap" {
			provider, directory = directory, provider
		}
		sharesUsers := directory.Kind == "ldap" && provider.Kind != "ldap" && provider.Into == directory.Into
		if sharesUsers && provider.Link == "" {
			warnings = append(warnings, fmt.Sprintf("source %s shares %s with the LDAP source %s but has no --link, so it refuses "+
				"most users who are not linked yet: change it with --link and a claim or attribute that users cannot edit",
				provider.Name, provider.Into, directory.Name))
		}
	}
	return warnings
}

// isAddressOfOneNode reports whether a URL belongs to the local console of one of several nodes. Only
// local consoles use plain HTTP.
func isAddressOfOneNode(ctx context.Context, c *client.Client, address string) bool {
	parsed, err := url.Parse(address)
	if err != nil || parsed.Scheme != "http" {
		return false
	}
	members, _ := c.Cluster.Members(ctx, &pb.MembersRequest{})
	return len(members.GetNodes()) > 1
}
