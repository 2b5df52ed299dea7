package clustertest

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

const payBody = `{"transfers":[{"id":"w1","debit":"/account/bank","credit":"/account/a","amount":"1.00"}]}`

func basic(id, secret string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(id+":"+secret))
}

// TestRequestsOverHTTPS: what the API answers to good and bad requests, and how programs go on.
func TestRequestsOverHTTPS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTPS})
		seed(t, cluster.Dial(), "/account/a", "/account/b", "/account/c")
		govern(t, cluster)
		pairOf := func(pair pki.Pair, err error) *pki.Pair {
			if err != nil {
				t.Fatal(err)
			}
			return &pair
		}
		nobody := overHTTPS(t, cluster, "node1", nil)
		operator := overHTTPS(t, cluster, "node1", pairOf(cluster.Authority().IssueOperator("operator", time.Now())))
		node := overHTTPS(t, cluster, "node1", pairOf(cluster.Authority().IssueNode("node1", time.Now())))
		token := "Bearer " + workload(t, cluster, "/workload/payer", "View", "Read", "Spend")
		revoked := "Bearer " + workload(t, cluster, "/workload/revoked", "View", "Read", "Spend")
		if _, err := cluster.Dial().Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: "/workload/revoked"}); err != nil {
			t.Fatal(err)
		}
		cluster.Make("/data/lent")
		cluster.Change(servertest.Text("/data/lent", "data-info", `{"delegatedAttributes":["`+roleFor("View")+`"]}`))
		lent, err := cluster.DialConfig(cluster.Bearer(strings.TrimPrefix(token, "Bearer "), "node1")).Identity.Delegate(t.Context(), &pb.DelegateRequest{Path: "/data/lent"})
		if err != nil {
			t.Fatal(err)
		}
		keyOf := func(principal string) *pb.CreateAccessKeyResponse {
			key, err := cluster.Dial().Identity.CreateAccessKey(t.Context(), &pb.CreateAccessKeyRequest{Principal: principal})
			if err != nil {
				t.Fatal(err)
			}
			return key
		}
		workload(t, cluster, "/workload/other", "View")
		key, other := keyOf("/workload/payer"), keyOf("/workload/other")
		forged := forwarded(t, &statev1.Caller{Principal: "/user/x", Operator: true})
		forged[1] = base64.StdEncoding.EncodeToString([]byte(forged[1]))
		const balance, transfer = "/v1/ledger/balance?path=/account/a", "/v1/ledger/transfer"
		for _, test := range []struct {
			name    string
			by      *rester
			verb    string
			path    string
			body    string
			headers []string
			status  int
			says    string
		}{
			{"a read", nobody, "GET", balance, "", []string{"Authorization", token}, 200, `"available":`},
			{"its headers alone", nobody, "HEAD", balance, "", []string{"Authorization", token}, 200, ""},
			{"a write", nobody, "POST", transfer, payBody, []string{"Authorization", token, "Idempotency-Key", "k1"}, 200, `"index":`},
			{"the same again", nobody, "POST", transfer, payBody, []string{"Authorization", token, "Idempotency-Key", `"k1"`}, 200, `"index":`},
			{"another write under its key", nobody, "POST", transfer, strings.Replace(payBody, "1.00", "2.00", 1), []string{"Authorization", token, "Idempotency-Key", "k1"}, 409, "request"},
			{"two keys", nobody, "POST", transfer, payBody, []string{"Authorization", token, "Idempotency-Key", "k1", "Acquired-Request-Id", "k2"}, 400, "two different ids"},
			{"no proof", nobody, "GET", balance, "", nil, 401, "neither a certificate nor a token; send an access key or a token in the Authorization header"},
			{"no proof and 12 MB", nobody, "POST", transfer, strings.Repeat(" ", 12<<20), nil, 401, "neither a certificate nor a token"},
			{"a cookie", nobody, "GET", balance, "", []string{"Cookie", "__Host-acquired=" + strings.TrimPrefix(token, "Bearer ")}, 401, "neither a certificate nor a token"},
			{"a revoked credential", nobody, "GET", balance, "", []string{"Authorization", revoked}, 401, "revoked"},
			{"a credential for a data service", nobody, "GET", balance, "", []string{"Authorization", "Bearer " + lent.Token}, 401, "delegat"},
			{"a certificate and a token", operator, "GET", balance, "", []string{"Authorization", token}, 401, "not both"},
			{"a node that says it is an operator", node, "GET", balance, "", forged, 403, "on behalf of a caller"},
			{"a page with the certificate of its reader", operator, "GET", balance, "", []string{"Origin", "https://example.org"}, 403, "pages"},
			{"a write by GET", nobody, "GET", transfer, "", []string{"Authorization", token}, 405, "POST"},
			{"a secret by GET", operator, "GET", "/v1/identity/vouch?subject=/workload/payer", "", nil, 405, "POST"},
			{"a form", nobody, "POST", transfer, payBody, []string{"Authorization", token, "Content-Type", "text/plain"}, 415, "application/json"},
			{"metrics for nobody", nobody, "GET", "/metrics", "", nil, 401, "neither"},
			{"metrics for another secret", nobody, "GET", "/metrics", "", []string{"Authorization", basic(key.Id, "x")}, 401, "invalid access key"},
			{"metrics without Read on /", nobody, "GET", "/metrics", "", []string{"Authorization", basic(other.Id, other.Secret)}, 403, "Read on /"},
			{"metrics", nobody, "GET", "/metrics", "", []string{"Authorization", basic(key.Id, key.Secret)}, 200, "acquired_"},
			{"a read with an access key", nobody, "GET", balance, "", []string{"Authorization", basic(key.Id, key.Secret)}, 200, "balance"},
			{"no such call", operator, "POST", "/v1/ledger/steal", "{}", nil, 404, "openapi.json"},
			{"no such account", operator, "GET", "/v1/ledger/balance?path=/account/none", "", nil, 404, "/account/none"},
			{"no such parameter", operator, "GET", "/v1/ledger/balance?account=x", "", nil, 400, "account"},
			{"a parameter twice", operator, "GET", balance + "&path=/account/b", "", nil, 400, "2 times"},
			{"an unknown member", operator, "POST", transfer, `{"transfer":[]}`, nil, 400, "transfer"},
			{"a member with a name of 1 MiB", operator, "POST", transfer, `{"` + strings.Repeat("x", 1<<20) + `":1}`, nil, 400, "bytes omitted]"},
			{"a member twice", operator, "POST", transfer, `{"transfers":[],"transfers":[]}`, nil, 400, "transfers"},
			{"a guessed field", operator, "POST", transfer, `{"from":"a"}`, nil, 400, "see /v1/openapi.json for its fields"},
			{"half a request", operator, "POST", transfer, `{"transfers":[`, nil, 400, "not a valid TransferRequest in JSON"},
			{"a deep request", operator, "POST", "/v1/request/make", strings.Repeat(`{"command":`, 200), nil, 400, ""},
			{"a large request", operator, "POST", transfer, strings.Repeat(" ", server.MaxMessage+1), nil, 413, "bytes"},
			{"many elements", operator, "POST", transfer, `{"transfers":[` + strings.Repeat("{},", server.MaxElements) + `{}]}`, nil, 400, "objects and list elements"},
			{"too little money", nobody, "POST", transfer, strings.NewReplacer("/account/bank", "/account/b", "w1", "w2").Replace(payBody), []string{"Authorization", token}, 422, "/account/b"},
			{"a timeout of a year", operator, "GET", balance, "", []string{"Acquired-Timeout", "31536000"}, 400, "1 to 300"},
			{"an index of the future", operator, "GET", balance, "", []string{"Acquired-Seen", "1000000000"}, 503, "index"},
		} {
			got := test.by.ask(test.verb, test.path, []byte(test.body), test.headers...)
			if got.status != test.status || !strings.Contains(string(got.body), test.says) {
				t.Errorf("%s: %v, want %d %q", test.name, got, test.status, test.says)
			}
			if kind := got.header.Get("Content-Type"); test.status != 200 && test.says != "pages" && test.verb != "HEAD" && kind != "application/problem+json" {
				t.Errorf("%s: the refusal is %q", test.name, kind)
			}
			if got.header.Get("Cache-Control") != "no-store" && test.says != "pages" && test.name != "metrics" {
				t.Errorf("%s: the answer may be kept", test.name)
			}
		}

		slowHeaders(t, cluster)

		// Paging: the link of each page is the next one.
		var accounts []string
		for next := "/v1/ledger/accounts?limit=1"; next != ""; {
			got := operator.ask("GET", next, nil)
			var page struct{ Accounts []struct{ Path string } }
			if err := json.Unmarshal(got.body, &page); err != nil || len(accounts) > 9 {
				t.Fatalf("%s: %v, %v", next, got, err)
			}
			for _, a := range page.Accounts {
				accounts = append(accounts, a.Path)
			}
			next, _, _ = strings.Cut(strings.TrimPrefix(got.header.Get("Link"), "<"), ">")
		}
		if got := strings.Join(accounts, " "); got != "/account/a /account/b /account/bank /account/c" {
			t.Errorf("the pages have %s", got)
		}

		// Streams say that they end; a snapshot is the file.
		if got := operator.ask("POST", "/v1/ledger/verify", nil); !strings.HasSuffix(string(got.body), "{\"end\":true}\n") {
			t.Errorf("verify ends with %v", got)
		}
		snapshot := operator.ask("POST", "/v1/cluster/save-snapshot", nil)
		if restored := operator.ask("POST", "/v1/cluster/restore-snapshot", snapshot.body); restored.status != 200 {
			t.Errorf("restore %d bytes: %v", len(snapshot.body), restored)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, "POST", operator.base+"/v1/acl/watch", nil)
		if err != nil {
			t.Fatal(err)
		}
		watching := make(chan string)
		go func() {
			res, err := operator.client.Do(request)
			if err != nil {
				watching <- err.Error()
				return
			}
			defer res.Body.Close()
			for lines := bufio.NewScanner(res.Body); lines.Scan(); {
				if text := lines.Text(); strings.Contains(text, "/data/seen") {
					watching <- text
					return
				}
			}
		}()
		synctest.Wait()
		time.Sleep(time.Minute) // of virtual time, in which proxies would give up
		cluster.Make("/data/seen")
		if got := <-watching; !strings.Contains(got, `"path":`) {
			t.Errorf("the watcher sees %s", got)
		}

		document := nobody.ask("GET", "/v1/openapi.json", nil)
		described, err := openapi3.NewLoader().LoadFromData(document.body)
		if err != nil {
			t.Fatal(err)
		}
		if err := described.Validate(t.Context()); err != nil {
			t.Error(err)
		}
		if says := described.Paths.Value("/v1/ledger/transfer"); says == nil || says.Post.Description == "" {
			t.Errorf("the document does not describe a transfer: %v", says)
		}
		if !bytes.Contains(document.body, []byte("/v1/cluster/status")) {
			t.Error("the document lacks a call")
		}
	})
}

// slowHeaders: who sends a letter of its request each second is not waited for.
func slowHeaders(t *testing.T, cluster *servertest.Cluster) {
	t.Helper()
	raw, err := cluster.Local("node1")(t.Context(), "node1:7404")
	if err != nil {
		t.Fatal(err)
	}
	conn := tls.Client(raw, &tls.Config{MinVersion: tls.VersionTLS13, ServerName: pki.ServerName(cluster.Authority().Cluster()), RootCAs: roots(cluster)})
	defer conn.Close()
	letters := 0
	for _, letter := range []byte("GET /v1/openapi.json HTTP/1.1\r\n") {
		if _, err := conn.Write([]byte{letter}); err != nil {
			break
		}
		letters++
		time.Sleep(time.Second) // of virtual time
	}
	if letters < 18 || letters > 25 {
		t.Errorf("the node waits for %d letters, a second each, want about 20", letters)
	}
}
