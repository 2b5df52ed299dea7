package identity

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Requests can be signed with an access key, in several versions of the AWS signature scheme. Version 4 is always
// accepted. This file stores which older versions an administrator has turned on.

// SetSignatureVersions chooses the older request signatures that the cluster accepts.
var SetSignatureVersions = command.Since(4, command.Audited(command.Essential(
	command.Define(&Commands, "identity.set_signature_versions", maySetSignatureVersions, setSignatureVersions)), noteSignatureVersions))

// SignatureVersions lists the request signatures that the cluster accepts.
var SignatureVersions = command.DefineQuery(&Commands, "identity.signature_versions", command.Public[*pb.SignatureVersionsRequest], listSignatureVersions)

const (
	signatureV4     = "v4"
	signatureV2     = "v2"
	signatureV2Nova = "v2-nova"
	signatureS3V2   = "s3-v2"
)

// optionalSignatures are off by default.
var optionalSignatures = []string{signatureV2, signatureV2Nova, signatureS3V2}

// signatureSetting lists the optional signatures that are turned on.
type signatureSetting struct{ enabled []string }

func (s *signatureSetting) fields(f kv.Fields) kv.Fields {
	return f.Texts(&s.enabled, uint64(len(optionalSignatures)))
}

const theSignatureSetting = kv.StringKey("versions")

var signatureSettings = kv.NewTable(&Schema, "identity/signature_versions", (*signatureSetting).fields,
	func(signatureSetting) kv.StringKey { return theSignatureSetting }, kv.Resident)

// AcceptedSignatures returns the versions of request signatures that the cluster accepts.
func AcceptedSignatures(r kv.Reader) []string {
	setting, _ := signatureSettings.Get(r, theSignatureSetting)
	return append([]string{signatureV4}, setting.enabled...)
}

func maySetSignatureVersions(_ kv.Reader, req *pb.SetSignatureVersionsRequest) ([]command.Need, error) {
	const choices = "choose from v4, v2, v2-nova and s3-v2"
	if most := 1 + len(optionalSignatures); len(req.Versions) == 0 || len(req.Versions) > most {
		return nil, fault.Invalid.New("the list must have 1 to %[2]d signature versions, not %[1]d: %[3]s", len(req.Versions), most, choices)
	}
	for _, version := range req.Versions {
		switch {
		case version == "v0" || version == "v1":
			return nil, fault.Invalid.New("signature version %s cannot be turned on, because different requests have the same signature: %s", version, choices)
		case version != signatureV4 && !slices.Contains(optionalSignatures, version):
			return nil, fault.Invalid.New("unknown signature version %s: %s", fault.Quote(version), choices)
		}
	}
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func setSignatureVersions(tx *command.Tx, req *pb.SetSignatureVersionsRequest) (*pb.SetSignatureVersionsResponse, error) {
	var setting signatureSetting
	for _, version := range optionalSignatures {
		// Turning on v2-nova also turns on v2.
		implied := version == signatureV2 && slices.Contains(req.Versions, signatureV2Nova)
		if implied || slices.Contains(req.Versions, version) {
			setting.enabled = append(setting.enabled, version)
		}
	}
	signatureSettings.Put(tx.Tx, setting)
	return &pb.SetSignatureVersionsResponse{Index: tx.Index}, nil
}

func noteSignatureVersions(req *pb.SetSignatureVersionsRequest) *command.Note {
	return &command.Note{What: "accept the signature versions " + strings.Join(req.Versions, ", "), Accounts: []path.Path{path.Root}}
}

func listSignatureVersions(v *command.ReadView, _ *pb.SignatureVersionsRequest) (*pb.SignatureVersionsResponse, error) {
	return &pb.SignatureVersionsResponse{Versions: AcceptedSignatures(v)}, nil
}

// restoreSignatureVersions keeps a restore from turning on a version that the running cluster has turned off. A
// rebuilt cluster has no setting of its own, so it takes the backup's setting.
func restoreSignatureVersions(tx *command.Tx, r *command.Restore) {
	current, ok := signatureSettings.Get(r.Cluster, theSignatureSetting)
	if !ok {
		return
	}
	saved, _ := signatureSettings.Get(tx, theSignatureSetting)
	var restored signatureSetting
	for _, version := range saved.enabled {
		if slices.Contains(current.enabled, version) {
			restored.enabled = append(restored.enabled, version)
		}
	}
	signatureSettings.Put(tx.Tx, restored)
}
