package server

import (
	"encoding/json"
	"net/http"
)

// serveClusterInfo tells a new client what it needs before it can log in. The client trusts the answer
// because of the console's certificate.
func (n *Node) serveClusterInfo(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(struct {
		Cluster   string   `json:"cluster"`
		Addresses []string `json:"addresses"`
		CA        string   `json:"ca"`
	}{n.config.Cluster, n.store.Addresses(), n.config.Credentials.AuthoritiesPEM()})
}
