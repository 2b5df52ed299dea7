package clustertest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base32"
	"io"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server"
	"acquired/server/auth/password"
	"acquired/server/servertest"
)

const (
	console    = "https://console.test"
	rosa       = "/user/rosa"
	rosasWords = "correct horse battery staple"
)

// webCertificate gives a certificate as browsers know them, for the host of console.
func webCertificate(t *testing.T) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{"console.test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// browser looks at the pages of a node, and keeps cookies as browsers do.
type browser struct {
	t *testing.T
	http.Client
}

func newBrowser(t *testing.T, cluster *servertest.Cluster, node string, certificate *tls.Certificate) *browser {
	t.Helper()
	known := x509.NewCertPool()
	known.AddCert(certificate.Leaf)
	dial := cluster.Local(node)
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: known},
		ForceAttemptHTTP2: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, node+":7404") },
	}
	t.Cleanup(transport.CloseIdleConnections)
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	b := &browser{t, http.Client{Transport: transport, Jar: jar}}
	b.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return b
}

// send looks at a page, or sends a form if there is one. Headers are in pairs.
func (b *browser) send(address string, form url.Values, headers ...string) reply {
	b.t.Helper()
	verb, body := http.MethodGet, io.Reader(nil)
	if form != nil {
		verb, body = http.MethodPost, strings.NewReader(form.Encode())
	}
	request, err := http.NewRequestWithContext(b.t.Context(), verb, console+address, body)
	if err != nil {
		b.t.Fatal(err)
	}
	if form != nil {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		request.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			request.Host = headers[i+1]
		}
		request.Header.Set(headers[i], headers[i+1])
	}
	res, err := b.Do(request)
	if err != nil {
		b.t.Fatalf("%s %s: %v", verb, address, err)
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return reply{res.StatusCode, res.Header, content}
}

// login gives the reply to the form.
func (b *browser) login(name, words, code, next string) reply {
	b.t.Helper()
	return b.send("/login", url.Values{"principal": {name}, "password": {words}, "code": {code}, "next": {next}})
}

func (b *browser) want(what string, got reply, status int, says string) {
	b.t.Helper()
	if got.status != status || !strings.Contains(string(got.body)+got.header.Get("Location"), says) {
		b.t.Errorf("%s: %v %s, want %d %q", what, got, got.header.Get("Location"), status, says)
	}
}

// TestPages: a person logs in, looks at everything, and approves what waits. Others get nowhere.
func TestPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate := webCertificate(t)
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.Timing = server.Timing{Heartbeat: 10 * time.Second, Commit: 400 * time.Millisecond} // few messages in many minutes
			c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console, Certificate: certificate}
		}})
		operator := cluster.Dial()
		seed(t, operator, "/account/a")
		govern(t, cluster)
		cluster.Principal(rosa, roleFor("View"), roleFor("Read"), roleFor("Spend"), roleFor("Admin"))
		if _, err := operator.Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}); err != nil {
			t.Fatal(err)
		}
		if _, err := operator.Ledger.Transfer(t.Context(), &pb.TransferRequest{Transfers: []*pb.Transfer{
			{Id: "script", Debit: "/account/bank", Credit: "/account/a", Amount: "5", Description: "<script>alert(1)</script>"},
		}}); err != nil {
			t.Fatal(err)
		}
		b := newBrowser(t, cluster, "node1", certificate)

		b.want("a page without a login", b.send("/accounts/a?from=", nil), 303, "/login?next=%2Faccounts%2Fa%3Ffrom%3D")
		wrong := b.login("rosa", "another horse battery", "", "/")
		b.want("a wrong password", wrong, 401, "Login refused: wrong user name")
		if unknown := b.login("rosb", "another horse battery", "", "/"); strings.ReplaceAll(unknown.String(), "rosb", "rosa") != wrong.String() {
			t.Errorf("an unknown name is answered %v, a wrong password %v", unknown, wrong)
		}
		if got := b.login("rosa", rosasWords, "", "//evil.test").header.Get("Location"); got != "/" {
			t.Errorf("after the login the browser goes to %s", got)
		}
		in := b.login(rosa, rosasWords, "", "/accounts/a")
		b.want("the login", in, 303, "/accounts/a")
		if cookie := in.header.Get("Set-Cookie"); !strings.HasPrefix(cookie, "__Host-acquired=") || !strings.Contains(cookie, "HttpOnly; Secure; SameSite=Lax") {
			t.Errorf("the cookie is %s", cookie)
		}
		for address, says := range map[string]string{
			"/": "rosa", "/accounts/": `href="/accounts/a"`, "/accounts/a": "&lt;script&gt;alert(1)", "/accounts/a?format=csv": "script,", "/projects/": "Projects",
			"/claims/": "Resources", "/requests/": "Requests", "/tree/": "Who may do what", "/tree/account/a?operation=Read": rosa,
			"/tree/account/a?operation=Write&principal=" + rosa: "may not", "/cluster": "node1", "/me": "Password", "/device": "Code",
		} {
			got := b.send(address, nil)
			b.want(address, got, 200, says)
			if policy := got.header.Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none'") || strings.Contains(policy, "script-src") {
				t.Errorf("%s has the policy %q", address, policy)
			}
		}
		b.want("an account that is not there", b.send("/accounts/none/at-all", nil), 404, "There is nothing here")
		b.want("no page", b.send("/nothing", nil), 404, "There is nothing here")
		b.want("the name of another site", b.send("/", nil, "Host", "evil.test"), 421, console)
		b.want("a form of another site", b.send("/me/revoke", url.Values{}, "Sec-Fetch-Site", "cross-site"), 403, "another site")
		b.want("a form of another port", b.send("/me/revoke", url.Values{}, "Sec-Fetch-Site", "same-site", "Origin", console+":8443"), 403, "another site")
		b.want("an image whose address acts", b.send("/logout", nil), 404, "")
		b.want("an API call with the cookie alone", b.send("/v1/identity/whoami", nil), 401, "neither")

		approveElsewhere(t, cluster, b)
		b.oneSessionForACode(cluster, certificate)

		time.Sleep(10 * time.Minute) // of virtual time: the browser stood open
		for _, address := range []string{"/device?code=BCDF-GHJK", "/me/codes"} {
			b.want("an old login at "+address, b.send(address, nil), 303, "/login?again=%2Fuser%2Frosa")
		}
		b.want("an approval with an old login", b.send("/device", url.Values{"code": {"BCDF-GHJK"}, "answer": {"approve"}}), 303, "/login?again")

		// Whoever copied the cookie has nothing once the person has logged out.
		address, err := url.Parse(console)
		if err != nil {
			t.Fatal(err)
		}
		copied := b.Jar.Cookies(address)
		b.want("the end", b.send("/logout", url.Values{}), 303, "/login")
		b.Jar.SetCookies(address, copied)
		time.Sleep(time.Second) // of virtual time, in which all nodes hear of it
		b.want("a copied cookie", b.send("/me", nil), 303, "/login")
	})
}

// approveElsewhere asks for a login over another node, and approves it in the browser.
func approveElsewhere(t *testing.T, cluster *servertest.Cluster, b *browser) {
	t.Helper()
	stranger := pb.NewIdentityClient(wireTo(t, cluster, "node2", nil))
	ask := func() *pb.AskLoginResponse {
		asked, err := stranger.AskLogin(t.Context(), &pb.AskLoginRequest{Label: "rosa@laptop"})
		if err != nil {
			t.Fatal(err)
		}
		return asked
	}
	take := func(secret string) (*pb.Credential, error) {
		credential, err := stranger.TakeLogin(t.Context(), &pb.TakeLoginRequest{Secret: secret})
		return credential, fault.FromGRPC(err)
	}
	asked, denied := ask(), ask()
	time.Sleep(time.Second) // of virtual time, in which all nodes hear of it
	if early, err := take(asked.Secret); err != nil || early.Token != "" {
		t.Errorf("before the approval there is %v, %v", early, err)
	}
	page := strings.TrimPrefix(asked.Address, console)
	b.want("the page of the address", b.send(page, nil), 200, "rosa@laptop")
	b.want("a code as it is typed", b.send("/device?code="+strings.ToLower(strings.Replace(asked.Code, "-", "+", 1)), nil), 200, asked.Code)
	approve := url.Values{"code": {asked.Code}, "answer": {"approve"}}
	b.want("the approval", b.send("/device", approve), 303, "approved")
	b.want("another approval", b.send("/device", approve), 409, "already been approved or denied")
	b.want("a denial", b.send("/device", url.Values{"code": {denied.Code}, "answer": {"deny"}}), 303, "denied")
	taken := atOnce(t, cluster, func(node string) func() string {
		program := pb.NewIdentityClient(wireTo(t, cluster, node, nil))
		return func() string {
			credential, err := program.TakeLogin(t.Context(), &pb.TakeLoginRequest{Secret: asked.Secret})
			if err != nil {
				return string(fault.KindOf(fault.FromGRPC(err)))
			}
			return credential.Subject + " " + credential.Session
		}
	})
	delete(taken, string(fault.Unavailable)) // without a leader
	if got := slices.Collect(maps.Keys(taken)); len(got) != 1 || !strings.HasPrefix(got[0], rosa+" ") {
		t.Errorf("the approved login, taken 100 times at once, is %v; want one session of rosa", taken)
	}
	if _, err := take(denied.Secret); fault.KindOf(err) != fault.Denied {
		t.Errorf("after the denial: %v", err)
	}
	if _, err := take(asked.Code + ".guessed"); fault.KindOf(err) != fault.Unauthenticated {
		t.Errorf("with the code alone: %v", err)
	}
	for range 5 {
		b.want("a guessed code", b.send("/device?code=BBBB-BBBB", nil), 404, "")
	}
	b.want("one guess more", b.send("/device?code=BBBB-BBBB", nil), 429, "wait")
}

var shownSecret = regexp.MustCompile(`name="id" value="([0-9a-f]+)"|<code>([A-Z2-7]{32})</code>|<code>([A-Z2-7]{5}-[A-Z2-7]{5})</code>`)

// oneSessionForACode sets up codes, and shows one to all nodes at once.
func (b *browser) oneSessionForACode(cluster *servertest.Cluster, certificate *tls.Certificate) {
	t := b.t
	t.Helper()
	var id, secret string
	for _, found := range shownSecret.FindAllStringSubmatch(string(b.send("/me/codes", nil).body), -1) {
		id, secret = id+found[1], secret+found[2]
	}
	key, err := base32.StdEncoding.DecodeString(secret)
	if err != nil || id == "" {
		t.Fatalf("the page has the id %q and the secret %q: %v", id, secret, err)
	}
	code := func() string { return password.Code(key, uint64(time.Now().Unix()/30)) }
	set := b.send("/me/codes", url.Values{"id": {id}, "code": {code()}})
	recovery := shownSecret.FindStringSubmatch(string(set.body))
	b.want("the codes are set", set, 200, "Recovery codes")
	if recovery == nil {
		t.Fatalf("there are no recovery codes: %v", set)
	}
	b.want("a login without a code", b.login(rosa, rosasWords, "", "/"), 401, "refused")
	time.Sleep(time.Minute) // of virtual time: the first code is spent
	for what, once := range map[string]string{"a one-time code": code(), "a recovery code": recovery[3]} {
		answers := atOnce(t, cluster, func(node string) func() int {
			other := newBrowser(t, cluster, node, certificate)
			other.Jar = nil
			return func() int { return other.login(rosa, rosasWords, once, "/").status }
		})
		if answers[http.StatusSeeOther] > 1 { // with the old leader, the one answer can be lost
			t.Errorf("%s, shown 100 times at once, is answered %v", what, answers)
		}
		unlock(t, cluster, rosa)
		b.want(what+" later", b.login(rosa, rosasWords, once, "/"), 401, "refused")
	}
	unlock(t, cluster, rosa)
	b.remembered(cluster, certificate, code())
}

// atOnce counts the answers to 100 calls at once, over all nodes, while another node becomes the leader,
// and waits until it leads.
func atOnce[Answer comparable](t *testing.T, cluster *servertest.Cluster, to func(node string) func() Answer) map[Answer]int {
	t.Helper()
	var mu sync.Mutex
	var group sync.WaitGroup
	answers := make(map[Answer]int)
	for i, node := range cluster.IDs() {
		ask := to(node)
		for range []int{34, 33, 33}[i] {
			group.Go(func() {
				answer := ask()
				mu.Lock()
				defer mu.Unlock()
				answers[answer]++
			})
		}
	}
	if _, err := cluster.Dial().Cluster.TransferLeader(t.Context(), &pb.TransferLeaderRequest{}); err != nil {
		t.Error(err)
	}
	group.Wait()
	for _, id := range cluster.IDs() {
		cluster.WaitReady(id)
	}
	synctest.Wait() // all have heard of the leader
	return answers
}

// remembered: a device that was remembered needs no code, and does not wait for who guesses.
func (b *browser) remembered(cluster *servertest.Cluster, certificate *tls.Certificate, code string) {
	b.t.Helper()
	known, stranger := newBrowser(b.t, cluster, "node1", certificate), newBrowser(b.t, cluster, "node1", certificate)
	first := known.send("/login", url.Values{"principal": {rosa}, "password": {rosasWords}, "code": {code}, "remember": {"on"}}, "User-Agent", "Firefox/1 (Linux)")
	known.want("a device that is to be remembered", first, 303, "/")
	if cookies := strings.Join(first.header.Values("Set-Cookie"), "\n"); !strings.Contains(cookies, "__Host-acquired-device=") || !strings.Contains(cookies, "SameSite=Strict") {
		b.t.Errorf("the cookies are %s", cookies)
	}
	known.want("the device without a code", known.login(rosa, rosasWords, "", "/"), 303, "/")
	for range 5 {
		stranger.want("a guess", stranger.login(rosa, "another horse battery", "", "/"), 401, "refused")
	}
	stranger.want("one guess more", stranger.login(rosa, rosasWords, "", "/"), 429, "wait")
	known.want("the device meanwhile", known.login(rosa, rosasWords, "", "/"), 303, "/")
	page := known.send("/me", nil)
	known.want("the list of devices", page, 200, "Firefox on Linux")
	id := regexp.MustCompile(`name="device" value="([0-9a-f]+)"`).FindStringSubmatch(string(page.body))
	if id == nil {
		b.t.Fatalf("no device can be forgotten: %v", page)
	}
	known.want("to forget it", known.send("/me/devices", url.Values{"device": {id[1]}}), 303, "/me")
	time.Sleep(2 * time.Minute) // of virtual time
	known.want("a device that was forgotten", known.login(rosa, rosasWords, "", "/"), 401, "refused")
}

// unlock lifts the lockout of a principal, and waits in virtual time for that of its network address.
func unlock(t *testing.T, cluster *servertest.Cluster, principal string) {
	t.Helper()
	if _, err := cluster.Operator().Identity.Enable(t.Context(), &pb.EnableRequest{Principal: principal}); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Minute)
}
