package access

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// loginAtConsole logs in from a machine that has no context yet. Unless told otherwise it saves one that is
// named after the console's host, and makes it current if no other is.
func loginAtConsole(g *cli.Globals, cmd *cobra.Command, to destination, address string) error {
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	console, err := url.Parse(address)
	if err != nil || console.Host == "" {
		return cli.Usage("--web takes the URL of the console, such as https://acquired.example.org, and no principal")
	}
	ip, _ := netip.ParseAddr(console.Hostname())
	if console.Scheme != "https" && (console.Scheme != "http" || console.Hostname() != "localhost" && !ip.IsLoopback()) {
		return cli.Usage("%s must be an https URL", address)
	}
	if to == (destination{}) {
		to.name = strings.ReplaceAll(strings.ToLower(console.Hostname()), ":", "_")
	}
	if err := to.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), g.Timeout)
	defer cancel()
	at, err := fetchContext(ctx, console.Scheme+"://"+console.Host)
	if err != nil {
		return err
	}
	c, err := g.DialAs(cmd.Context(), at, "")
	if err != nil {
		return err
	}
	defer c.Close()
	credential, err := loginElsewhere(cmd.Context(), cmd.ErrOrStderr(), c)
	if err != nil {
		return err
	}
	answer, err := to.keep(at, credential)
	if err != nil {
		return err
	}
	if contexts, err := cli.OpenContexts(); err == nil && to.name != "" && !cli.FileExists(contexts.CurrentPath()) {
		if err := contexts.SetCurrent(to.name); err != nil {
			return err
		}
	}
	return g.Output.Show(cmd.OutOrStdout(), answer)
}

// fetchContext asks a console for its cluster's id, addresses and CA.
func fetchContext(ctx context.Context, console string) (at cli.ContextFile, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, console+"/.well-known/acquired.json", nil)
	if err != nil {
		return at, err
	}
	// A redirect could lead to a server without TLS, which would then choose the CA.
	browser := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := browser.Do(req)
	if err != nil {
		return at, fault.Unserved(fault.Definite, "%v", err)
	}
	defer res.Body.Close()
	if json.NewDecoder(io.LimitReader(res.Body, 1<<20)).Decode(&at) != nil || at.Cluster == "" || at.CA == "" || len(at.Addresses) == 0 {
		return at, cli.Usage("%s is not the console of an acquired cluster (HTTP status %d)", console, res.StatusCode)
	}
	return at.Stranger(), nil
}
