package idp

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func testEntity(id, name string) string {
	return fmt.Sprintf(`<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" xmlns:ui="urn:oasis:names:tc:SAML:metadata:ui" entityID=%q
		validUntil="2030-01-01T00:00:00Z"><IDPSSODescriptor><Extensions><ui:UIInfo><ui:DisplayName xml:lang="de">%s</ui:DisplayName>
		<ui:DisplayName xml:lang="en">University</ui:DisplayName></ui:UIInfo></Extensions>
		<SingleSignOnService Binding="urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect" Location="https://idp.example.org/"/></IDPSSODescriptor></EntityDescriptor>`, id, name)
}

func TestMetadataIsParsedOnceAndKeptOnDisk(t *testing.T) {
	var document, tag atomic.Pointer[string]
	var downloads atomic.Int64
	document.Store(new(testEntity("first", "Uni")))
	tag.Store(new(`"1"`))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") == *tag.Load() {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		downloads.Add(1)
		w.Header().Set("ETag", *tag.Load())
		fmt.Fprint(w, *document.Load())
	}))
	defer server.Close()
	c, file, now := &pb.SourceConfig{Url: server.URL}, filepath.Join(t.TempDir(), "saml", "fed.xml"), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	fetch := func(known *Federation) *Federation {
		t.Helper()
		f, err := FetchFederation(t.Context(), c, known, now)
		if err == nil {
			err = f.Save(file)
		}
		if err != nil {
			t.Fatal(err)
		}
		return f
	}

	fetch(nil)
	loaded, err := LoadFederation(file, c, now)
	if err != nil {
		t.Fatal(err)
	}
	if fetch(loaded).Providers[0] != loaded.Providers[0] || downloads.Load() != 1 {
		t.Errorf("unchanged metadata was parsed again, or downloaded %d times", downloads.Load())
	}
	tag.Store(new(`"2"`))
	if fetch(loaded).Providers[0] != loaded.Providers[0] {
		t.Error("the same metadata under a new tag was parsed again")
	}
	if _, err := FetchFederation(t.Context(), &pb.SourceConfig{Url: c.Url, Providers: []string{"other"}}, loaded, now); err == nil {
		t.Error("the copy was reused for other providers")
	}
	document.Store(new(testEntity("second", "Uni")))
	if got := fetch(loaded).Providers[0].EntityID; got != "second" {
		t.Errorf("changed metadata has the provider %s", got)
	}

	if _, err := LoadFederation(file, &pb.SourceConfig{Url: c.Url, SignedBy: "another"}, now); err == nil {
		t.Error("a copy was loaded that another certificate did not sign")
	}
	if _, err := LoadFederation(file, c, now.AddDate(20, 0, 0)); err == nil {
		t.Error("an expired copy was loaded")
	}
	content, _ := os.ReadFile(file)
	if err := os.WriteFile(file, bytes.Replace(content, []byte("second"), []byte("secund"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := LoadFederation(file, c, now); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("loading a damaged copy: got %v", err)
	}
}

func TestSearchOfProviders(t *testing.T) {
	f := &Federation{config: &pb.SourceConfig{}}
	entities := testEntity("https://idp.uzh.example", "Universität Zürich") + testEntity("https://idp.bern.example", "Universität Bern")
	if err := f.parse([]byte("<EntitiesDescriptor>" + entities + "</EntitiesDescriptor>")); err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]int{"": 2, "university": 2, "zurich": 1, "ZÜRICH univ": 1, "uzh.example": 1, "zurich bern": 0} {
		if got := len(f.Search(query)); got != want {
			t.Errorf("%q finds %d providers, want %d", query, got, want)
		}
	}
}

func TestFaultsInUnusedMetadataKeepTheProvider(t *testing.T) {
	const endpoint = `Binding="urn:oasis:names:tc:SAML:2.0:bindings:SOAP" Location="https://idp.example.org/soap"`
	for name, end := range map[string]string{
		"artifact resolution": `<ArtifactResolutionService ` + endpoint + `/></IDPSSODescriptor>`,
		"assertion consumer":  `</IDPSSODescriptor><SPSSODescriptor><AssertionConsumerService ` + endpoint + `/></SPSSODescriptor>`,
		"requested attribute": `</IDPSSODescriptor><SPSSODescriptor><AttributeConsumingService index="1">
			<RequestedAttribute Name="mail"><Remark/></RequestedAttribute></AttributeConsumingService></SPSSODescriptor>`,
	} {
		f := &Federation{config: &pb.SourceConfig{}}
		err := f.parse([]byte(strings.Replace(testEntity("first", "Uni"), "</IDPSSODescriptor>", end, 1)))
		if err != nil || len(f.Providers) != 1 {
			t.Errorf("%s: got %d providers (%v), want 1", name, len(f.Providers), err)
		}
	}
}
