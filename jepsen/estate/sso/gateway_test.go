package sso

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2/clientcredentials"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TestGateway: a token works either at oauth2-proxy or at the cluster's API, and never at both.
func TestGateway(t *testing.T) {
	t.Parallel()
	estate.Need(t, "oauth2-proxy")
	s := startSite(t, 1)
	registered := testutil.Must(s.operator.Oauth.PutClient(t.Context(), &pb.PutClientRequest{Client: &pb.ClientSettings{Id: "/workload/uni"}}))
	provider := testutil.Must(oidc.NewProvider(t.Context(), registered.Issuer))
	var discovered struct {
		Audience string `json:"gateway_audience"`
	}
	if err := provider.Claims(&discovered); err != nil {
		t.Fatal(err)
	}
	proxy := estate.New(t).Start("gateway.sh", registered.Issuer, discovered.Audience)

	statusOf := func(address, token string) int {
		request := testutil.Must(http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil))
		request.Header.Set("Authorization", "Bearer "+token)
		request.Header.Set("Accept", "application/json") // otherwise oauth2-proxy refuses with its login page
		response := testutil.Must(http.DefaultClient.Do(request))
		defer response.Body.Close()
		return response.StatusCode
	}
	tests := []struct {
		scopes        []string
		gateway, rest int
		grpc          error
	}{
		{[]string{"acquired", "acquired.gateway"}, http.StatusOK, http.StatusUnauthorized, fault.Unauthenticated},
		{[]string{"acquired"}, http.StatusUnauthorized, http.StatusOK, nil},
	}
	for _, tt := range tests {
		config := clientcredentials.Config{
			ClientID: registered.ClientId, ClientSecret: registered.ClientSecret, TokenURL: provider.Endpoint().TokenURL, Scopes: tt.scopes,
		}
		token := testutil.Must(config.Token(t.Context())).AccessToken
		if got := statusOf(fmt.Sprintf("http://127.0.0.1:%d/data", proxy.Port), token); got != tt.gateway {
			t.Errorf("%s at oauth2-proxy: got %d, want %d", tt.scopes, got, tt.gateway)
		}
		if got := statusOf(s.console+"/v1/identity/whoami", token); got != tt.rest {
			t.Errorf("%s over REST: got %d, want %d", tt.scopes, got, tt.rest)
		}
		if _, err := s.whoami(token); !errors.Is(err, tt.grpc) {
			t.Errorf("%s over gRPC: got %v, want %v", tt.scopes, err, tt.grpc)
		}
	}
}
