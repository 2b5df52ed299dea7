package server

import (
	"context"
	"crypto/sha256"
	"fmt"

	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Doctor answers without a leader, and from a node without a state.
func (s *clusterService) Doctor(ctx context.Context, _ *pb.DoctorRequest) (*pb.DoctorResponse, error) {
	if err := s.mayAdminister(ctx); err != nil {
		return nil, err
	}
	n := s.node
	res := n.store.Diagnose()
	n.store.DiagnoseSite(res)
	res.Node, res.Version, res.NotReady, res.Keys = n.config.Node, n.version, n.notReady(), n.keyTrouble()
	res.CertificateExpires = n.config.Credentials.Expires().Unix()
	if expires, ok := n.webCertificateExpiry(); ok {
		res.HttpsCertificateExpires = expires.Unix()
		res.HttpsCertificateSha256 = fmt.Sprintf("%x", sha256.Sum256(n.webCertificate.Load().Certificate[0]))
	}
	res.Settings = n.config.Settings
	res.SealingKeys = n.config.KeyEncryptionKey.IDs()
	return res, nil
}

// keyTrouble says why the node cannot open the secrets of the cluster, or "".
func (n *Node) keyTrouble() string {
	v := n.store.View(command.Caller{})
	defer v.Close()
	if v.Index == 0 {
		return "" // there are none yet
	}
	if _, err := n.keyring.RootKey(v); err != nil {
		return fault.FromGRPC(err).Error()
	}
	return ""
}
