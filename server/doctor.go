package server

import (
	"context"
	"crypto/sha256"
	"fmt"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Doctor reports this node's health and settings, which `cluster doctor` compares between the nodes. It works without a
// leader, and on a node that has no state yet.
func (s *clusterService) Doctor(ctx context.Context, req *pb.DoctorRequest) (*pb.DoctorResponse, error) {
	if err := s.mayAdminister(ctx); err != nil {
		return nil, err
	}
	n := s.node
	res := n.store.Diagnose()
	n.store.DiagnoseSite(res)
	res.Node = n.config.Node
	res.Version = n.version
	res.NotReady = n.notReadyReason()
	res.Keys = n.rootKeyProblem()
	res.CertificateExpires = n.config.Credentials.Expires().Unix()
	if expires, ok := n.webCertificateExpiry(); ok {
		res.HttpsCertificateExpires = expires.Unix()
		res.HttpsCertificateSha256 = fmt.Sprintf("%x", sha256.Sum256(n.webCertificate.Load().Certificate[0]))
	}
	res.Settings = n.config.Settings
	res.DiskEncryption = n.describeEncryption()
	res.SealingKeys = n.config.KeyEncryptionKey.IDs()
	var err error
	// The probe writes test files to the file stores. A standby skips it, because its site may not mount the folders. A
	// node that is not ready skips it too, because the node may not know yet that the cluster is in a drill (a restore
	// rehearsal), during which stores are read-only.
	if req.FolderProbe != nil && !n.config.Standby && res.NotReady == "" {
		if res.Folders, err = n.folderProber.Probe(ctx, req.FolderProbe); err != nil {
			return nil, err
		}
	}
	res.KeptLog, err = n.describeKeptLog(ctx)
	return res, err
}

// describeKeptLog describes the Raft log that the node retains for point-in-time restores, and the last backup. It
// returns nil if the node retains no such log.
func (n *Node) describeKeptLog(ctx context.Context) (*pb.KeptLog, error) {
	if n.config.Limits.KeepLog <= 0 {
		return nil, nil
	}
	first, err := n.store.FirstKeptIndex()
	if err != nil {
		return nil, err
	}
	backup, err := n.lastBackup(ctx)
	if err != nil {
		return nil, err
	}
	return &pb.KeptLog{
		FirstIndex: first, BackupIndex: backup.index, BackupUnixNanos: backup.time,
		KeepNanos: n.config.Limits.KeepLog.Nanoseconds(), KeepBytes: n.config.Limits.KeepLogBytes,
	}, nil
}

// rootKeyProblem returns the reason why the node cannot decrypt the cluster's secrets, or "" if it can.
func (n *Node) rootKeyProblem() string {
	v := n.store.View(command.Caller{})
	defer v.Close()
	if v.Index == 0 {
		return "" // an empty state has no secrets
	}
	if _, err := n.keyring.RootKey(v); err != nil {
		return fault.FromGRPC(err).Error()
	}
	return ""
}
