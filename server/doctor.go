package server

import (
	"context"
	"crypto/sha256"
	"fmt"

	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/system"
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
	var err error
	res.KeptLog, err = n.describeKeptLog(ctx)
	return res, err
}

// describeKeptLog returns nil if the node keeps no log for restores to a point in time.
func (n *Node) describeKeptLog(ctx context.Context) (*pb.KeptLog, error) {
	if n.config.Limits.KeepLog <= 0 {
		return nil, nil
	}
	first, err := n.store.FirstKeptIndex()
	if err != nil {
		return nil, err
	}
	kept := &pb.KeptLog{FirstIndex: first}
	v := n.store.View(command.Caller{})
	defer v.Close()
	const newestFirst = true
	for line := range audit.ByAccount.Scan(v, "/", nil, newestFirst) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if line.Command == system.RecordBackup.Name && line.Kind == "" {
			kept.BackupIndex, kept.BackupUnixNanos = line.ID.Index, line.Time
			break
		}
	}
	return kept, nil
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
