package identity

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
)

// loginAtConsole does a device login from a machine that has no context yet. By default it saves a context named
// after the console's host. A named context becomes the current one if there is none.
func loginAtConsole(g *cli.Globals, cmd *cobra.Command, dest destination, address string) error {
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	console, err := url.Parse(address)
	if err != nil || console.Host == "" {
		return cli.Usage("--web requires the console's URL, such as https://acquired.example.org, and cannot be combined with a principal")
	}
	isLoopback := console.Hostname() == "localhost" || net.ParseIP(console.Hostname()).IsLoopback()
	isSecure := console.Scheme == "https" || (console.Scheme == "http" && isLoopback)
	if !isSecure {
		return cli.Usage("%s must be an https URL", address)
	}
	if dest == (destination{}) {
		dest.name = strings.ReplaceAll(strings.ToLower(console.Hostname()), ":", "_")
	}
	if err := dest.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), g.Timeout)
	defer cancel()
	base, err := fetchContext(ctx, console.Scheme+"://"+console.Host)
	if err != nil {
		return err
	}
	c, err := g.DialAs(cmd.Context(), base, "")
	if err != nil {
		return err
	}
	defer c.Close()
	credential, err := deviceLogin(cmd.Context(), cmd.ErrOrStderr(), c)
	if err != nil {
		return err
	}
	if err := askForTerms(g, cmd, base, credential); err != nil {
		return err
	}
	result, err := dest.save(base, credential)
	if err != nil {
		return err
	}
	if dest.name != "" {
		if err := makeCurrentIfFirst(dest.name); err != nil {
			return err
		}
	}
	return g.Output.Show(cmd.OutOrStdout(), result)
}

func makeCurrentIfFirst(name string) error {
	contexts, err := cli.OpenContexts()
	if err != nil || cli.FileExists(contexts.CurrentPath()) {
		return err
	}
	return contexts.SetCurrent(name)
}

// fetchContext asks a console for its cluster's id, addresses and CA.
func fetchContext(ctx context.Context, console string) (file cli.ContextFile, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, console+"/.well-known/acquired.json", nil)
	if err != nil {
		return file, err
	}
	// A redirect could lead to a server without TLS, which would then choose the CA.
	httpClient := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := httpClient.Do(req)
	if err != nil {
		return file, consoleDown(console, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	switch location := res.Header.Get("Location"); {
	case err != nil:
		return file, consoleDown(console, err)
	case res.StatusCode >= http.StatusInternalServerError:
		return file, consoleDown(console, fmt.Errorf("HTTP status %d", res.StatusCode))
	case location != "":
		return file, cli.Usage("%s redirects to %s: use the console's own URL", console, fault.Quote(location))
	case res.StatusCode != http.StatusOK:
		return file, cli.Usage("%s is not the console of an acquired cluster (HTTP status %d)", console, res.StatusCode)
	}
	if err := json.Unmarshal(body, &file); err != nil {
		return file, cli.Usage("%s is not the console of an acquired cluster: %v", console, err)
	}
	if file.Cluster == "" || file.CA == "" || len(file.Addresses) == 0 {
		return file, cli.Usage("%s did not send its cluster's id, CA and addresses", console)
	}
	return file.Stranger(), nil
}

func consoleDown(console string, err error) error {
	return cli.WithHint(fault.Unserved(fault.Definite, "cannot reach the console %s: %v", console, err), "check that the URL opens in a browser")
}
