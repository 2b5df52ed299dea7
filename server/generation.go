package server

import (
	"net/http"
	"strconv"

	"acquired/server/internal/call"
	"acquired/server/rest"
)

// requireCurrent refuses HTTP requests if the node is superseded, or the client has seen a newer
// generation. Monitoring keeps working.
func (n *Node) requireCurrent(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/healthz", "/readyz", "/metrics":
			next.ServeHTTP(w, r)
			return
		}
		err := n.store.CheckCurrent()
		if err == nil {
			err = n.store.CheckGeneration(r.Header.Values(call.HeaderGeneration))
		}
		if generation := n.store.Generation(); generation > 0 {
			w.Header().Set(call.HeaderGeneration, strconv.FormatUint(generation, 10))
		}
		if err != nil {
			rest.Refuse(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
