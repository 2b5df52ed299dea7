package server

import (
	"context"
	"net/http"
	"strconv"

	pb "acquired/proto/acquired/v1"
	"acquired/server/internal/call"
	"acquired/server/rest"
)

// raiseGeneration is the part of Resume that makes a rebuilt cluster supersede the original.
func (n *Node) raiseGeneration(ctx context.Context, req *pb.ResumeRequest, res *pb.ResumeResponse) error {
	if !n.store.AwaitsTakeOver() {
		return nil
	}
	if !req.TakeOver {
		res.GenerationWarning = "this cluster was rebuilt, and nothing stops the original from serving too. " +
			"To replace it, run: acquired cluster resume --take-over"
		return nil
	}
	serving, err := n.store.RaiseGeneration(ctx, req.Supersede)
	if err != nil {
		return err
	}
	if serving != "" {
		res.GenerationWarning = "the original cluster is still serving at " + serving + ", so both accept writes. " +
			"To stop it for good, run: acquired cluster resume --take-over --supersede"
		return nil
	}
	res.Generation = n.store.Generation()
	return nil
}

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
