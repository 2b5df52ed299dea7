package server

import (
	"net/http"
	"strconv"

	"acquired/server/rest"
	"acquired/server/transport/call"
)

// requireCurrent is middleware that keeps clients from using a cluster that has been replaced. When a cluster that was
// rebuilt from a backup takes over, it gets a higher generation number, and the original's nodes are superseded. A
// request is refused if this node knows that it is superseded, or if the request's header shows that the client has
// seen a higher generation. Health checks and metrics are always served.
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
