package console

import (
	pb "acquired/proto/acquired/v1"
)

// clusterPage shows the health of the nodes, and the signing keys.
type clusterPage struct {
	*pb.StatusResponse
	Healthy int
	Keys    []*pb.SigningKey
	health
}

func cluster(v *visit) error {
	status, err := v.cluster.Status(v.Context(), &pb.StatusRequest{})
	if err != nil {
		return err
	}
	keys, err := v.identity.SigningKeys(v.Context(), &pb.SigningKeysRequest{})
	if err != nil {
		return err
	}
	page := clusterPage{StatusResponse: status, Keys: keys.Keys}
	if err := page.check(v, page.checkConnectors); err != nil {
		return err
	}
	for _, n := range status.Nodes {
		if n.Healthy {
			page.Healthy++
		}
	}
	return v.show("cluster", "Cluster", "acquired cluster status", page)
}
