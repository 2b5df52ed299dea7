//go:build !quick

package clustertest

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"acquired/jepsen/programtest"
	"acquired/server"
	"acquired/server/servertest"
)

func TestOpenAPI(t *testing.T) {
	t.Parallel()
	var document []byte
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTPS})
		pair, err := cluster.Authority().IssueOperator("operator", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		operator := overHTTPS(t, cluster, "node1", &pair)
		document = operator.ask("GET", "/v1/openapi.json", nil).body
		described, err := openapi3.NewLoader().LoadFromData(document)
		if err != nil {
			t.Fatal(err)
		}
		required := 0
		for path, item := range described.Paths.Map() {
			if body := item.Post.RequestBody.Value.Content.Get("application/json"); body != nil && len(body.Schema.Value.Required) > 0 {
				required++
				if got := operator.ask("POST", path, []byte("{}")); got.status == http.StatusOK {
					t.Errorf("%s works without %s, which the document requires", path, body.Schema.Value.Required)
				}
			}
		}
		if states := described.Components.Schemas["JobDescription"].Value.Properties["state"].Value.Enum; required < 100 || len(states) != 5 {
			t.Errorf("%d calls have required fields, and a job has the states %v", required, states)
		}
	})
	redocly := programtest.Need(t, "../../cmd/acquired/testdata/browser/node_modules/.bin/redocly") // from make playwright
	name := filepath.Join(t.TempDir(), "openapi.json")
	if err := os.WriteFile(name, document, 0o600); err != nil {
		t.Fatal(err)
	}
	lint := exec.Command(redocly, "lint", "--extends", "recommended-strict", "--format", "stylish", name)
	lint.Env = append(os.Environ(), "REDOCLY_TELEMETRY=off", "REDOCLY_SUPPRESS_UPDATE_NOTICE=true")
	if output, err := lint.CombinedOutput(); err != nil {
		t.Errorf("%v: %.3000s", err, output)
	}
}

// Releases add fields to answers, and a client that validates them must go on working.
func TestOpenAPIAllowsFurtherFieldsInAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTPS})
		described := loadOpenAPI(t, overHTTPS(t, cluster, "node1", nil))
		inAnswers := make(map[*openapi3.Schema]string)
		for path, item := range described.Paths.Map() {
			for _, operation := range item.Operations() {
				for status, response := range operation.Responses.Map() {
					for _, content := range response.Value.Content {
						collectSchemas(inAnswers, content.Schema, path+" "+status)
					}
				}
			}
		}
		for schema, where := range inAnswers {
			further := schema.AdditionalProperties
			isOpen := further.Schema != nil || further.Has != nil && *further.Has
			if schema.Type.Is("object") && !isOpen {
				t.Errorf("%s does not say that it allows further fields", where)
			}
		}
		for _, name := range []string{"Problem", "WatchResponse", "Annotation"} { // an error, a stream, and a part of requests too
			if inAnswers[described.Components.Schemas[name].Value] == "" {
				t.Errorf("%s was not checked", name)
			}
		}
		for name, schema := range described.Components.Schemas {
			allowsFurther := schema.Value.AdditionalProperties.Has
			if inAnswers[schema.Value] == "" && (allowsFurther == nil || *allowsFurther) {
				t.Errorf("%s is only in requests, and allows fields that the node refuses", name)
			}
		}
	})
}

func loadOpenAPI(t *testing.T, node *rester) *openapi3.T {
	t.Helper()
	described, err := openapi3.NewLoader().LoadFromData(node.ask("GET", "/v1/openapi.json", nil).body)
	if err != nil {
		t.Fatal(err)
	}
	return described
}

// collectSchemas adds a schema and all those within it, each with a place where it occurs.
func collectSchemas(found map[*openapi3.Schema]string, ref *openapi3.SchemaRef, where string) {
	if ref == nil || found[ref.Value] != "" {
		return
	}
	schema := ref.Value
	found[schema] = where
	for name, property := range schema.Properties {
		collectSchemas(found, property, where+"."+name)
	}
	for _, part := range schema.AllOf {
		collectSchemas(found, part, where)
	}
	collectSchemas(found, schema.Items, where)
	collectSchemas(found, schema.AdditionalProperties.Schema, where)
}

func TestRESTOmitsAnEmptyReason(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		described, key := loadOpenAPI(t, s.rest), s.keyUnder(s.lab.dataset)
		for _, test := range []struct{ call, query, want string }{
			{"check", "operation=Read&path=/data/lab", `{"allowed":true,"visible":true}`},
			{"check", "operation=Read&path=/data/lab/none", `{"allowed":false,"visible":false}`},
			{"check", "operation=Read&path=/data/zeta", `{"allowed":false,"reason":"key_limit","visible":false}`},
			{"check-many", "operations=Read", `{"allowed":[],"visible":[]}`},
			{"check-many", "operations=Read&paths=/data/lab", `{"allowed":[1],"visible":[true]}`},
			{"check-many", "operations=Read&paths=/data/lab&paths=/data/zeta", `{"allowed":[1,0],"reasons":["","key_limit"],"visible":[true,false]}`},
		} {
			path := "/v1/acl/" + test.call
			var answer any
			if err := json.Unmarshal(s.askHTTP(key, "GET", path+"?"+test.query).body, &answer); err != nil {
				t.Fatal(err)
			}
			if got, _ := json.Marshal(answer); string(got) != test.want {
				t.Errorf("%s?%s: got %s, want %s", path, test.query, got, test.want)
			}
			schema := described.Paths.Value(path).Get.Responses.Status(http.StatusOK).Value.Content.Get("application/json").Schema
			if err := schema.Value.VisitJSON(answer); err != nil {
				t.Errorf("%s?%s contradicts the description: %v", path, test.query, err)
			}
		}
	})
}

func TestAllowedOrigins(t *testing.T) {
	t.Parallel()
	const portal = "https://portal.example.org"
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(config *server.Config) {
			withHTTPS(config)
			config.HTTPS.AllowedOrigins = []string{portal}
		}})
		page := overHTTPS(t, cluster, "node1", nil)
		for origin, want := range map[string]string{portal: portal, portal + ".example.com": "", "null": ""} {
			for _, method := range []string{"OPTIONS", "GET"} {
				got := page.ask(method, "/v1/identity/whoami", nil, "Origin", origin,
					"Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "authorization,content-type").header
				if got.Get("Access-Control-Allow-Origin") != want || got.Get("Access-Control-Allow-Credentials") != "" {
					t.Errorf("%s from %s: got %v", method, origin, got)
				}
			}
		}
	})
}
