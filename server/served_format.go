package server

import (
	"context"
	"net/http"

	"acquired/server/rest"
	"acquired/server/transport/call"
)

// anyFormatRoutes are the patterns of the HTTPS routes that work below system.OldestServedFormat. The REST API is
// among them, because it decides for each call.
var anyFormatRoutes = map[string]bool{
	"/v1/": true, "GET /metrics": true, "GET /healthz": true, "GET /readyz": true, "GET /.well-known/acquired.json": true,
}

// requireServedFormat refuses requests for all other routes until the cluster has reached system.OldestServedFormat.
func (n *Node) requireServedFormat(routes *http.ServeMux, next http.Handler) http.Handler {
	check := func(r *http.Request) error {
		if n.store.HasServedFormat() {
			return nil
		}
		if _, pattern := routes.Handler(r); anyFormatRoutes[pattern] {
			return nil
		}
		ctx, cancel := context.WithTimeout(r.Context(), call.DefaultTimeout)
		defer cancel()
		return n.store.RequireServedFormat(ctx)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			rest.Refuse(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
