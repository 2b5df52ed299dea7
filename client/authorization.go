package client

import (
	"encoding/base64"
	"strings"
)

// authorizationFor returns the Authorization header for a token, a name, or an access key as ID:SECRET.
func authorizationFor(token string) string {
	isAccessKey := strings.Contains(token, ":") && !strings.HasPrefix(token, "/") && !strings.HasPrefix(token, "am://")
	if isAccessKey {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(token))
	}
	return "Bearer " + token
}
