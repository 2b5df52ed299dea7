package identity

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Key pairs are SSH public keys that the cluster stores for other services, such as a compute service. They
// cannot be used to log in to the cluster itself.

// AddKeyPair stores the public key of one of a principal's key pairs.
var AddKeyPair = command.Since(2, command.Audited(
	command.Define(&Commands, "identity.add_key_pair", mayAddKeyPair, addKeyPair), noteAddKeyPair))

// RemoveKeyPair deletes a stored public key.
var RemoveKeyPair = command.Since(2, command.Audited(
	command.Essential(command.Define(&Commands, "identity.remove_key_pair", mayRemoveKeyPair, removeKeyPair)), noteRemoveKeyPair))

// KeyPairs lists a principal's stored public keys.
var KeyPairs = command.DefineQuery(&Commands, "identity.key_pairs", maySeeKeyPairs, listKeyPairs)

// Limits of key pairs.
const (
	MaxKeyPairs  = 100
	MaxPublicKey = 4096
)

// keyPair stores the public key of an SSH key pair.
type keyPair struct {
	keyPairKey
	// line is "TYPE BASE64 COMMENT".
	line    string
	created int64
}

func (k *keyPair) fields(f kv.Fields) kv.Fields {
	return f.Path(&k.principal).Text(&k.name, &k.line).Int(&k.created)
}

type keyPairKey struct {
	principal path.Path
	name      string
}

// AppendKey implements kv.Key.
func (k keyPairKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.name).AppendKey(k.principal.AppendKey(b))
}

var keyPairs = kv.NewTable(&Schema, "identity/key_pair", (*keyPair).fields, func(k keyPair) keyPairKey { return k.keyPairKey }, 0)

func mayAddKeyPair(_ kv.Reader, req *pb.AddKeyPairRequest) ([]command.Need, error) {
	if _, err := path.Parse("/" + req.Name); err != nil || req.Name == "" || strings.Contains(req.Name, "/") {
		return nil, fault.Invalid.New("the name of a key pair must be 1 to 64 characters of A-Z, a-z, 0-9 and -._~@+, not %.80q", req.Name)
	}
	if publicKeyOf(req.PublicKey) == nil {
		return nil, fault.Invalid.New(`a public key must be one line "TYPE BASE64 COMMENT" of at most %d bytes, as in authorized_keys`, MaxPublicKey)
	}
	return needSelfOrAdmin(req.Principal)
}

// publicKeyOf decodes a line's key into SSH wire format, which starts with its type. It returns nil
// if the line is malformed.
func publicKeyOf(line string) []byte {
	fields := strings.Fields(line)
	if len(fields) < 2 || len(line) > MaxPublicKey || strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return nil
	}
	key, err := base64.StdEncoding.DecodeString(fields[1])
	// In wire format, a key starts with the length of its type as four bytes, followed by the type.
	prefix := append(binary.BigEndian.AppendUint32(nil, uint32(len(fields[0]))), fields[0]...)
	if err != nil || len(key) <= len(prefix) || string(key[:len(prefix)]) != string(prefix) {
		return nil
	}
	return key
}

func mayRemoveKeyPair(_ kv.Reader, req *pb.RemoveKeyPairRequest) ([]command.Need, error) {
	return needSelfOrAdmin(req.Principal)
}

func maySeeKeyPairs(_ kv.Reader, req *pb.KeyPairsRequest) ([]command.Need, error) {
	p, err := ParsePrincipal(req.Principal)
	return []command.Need{{Operation: command.Read, Path: p, OrSelf: true}}, err
}

func addKeyPair(tx *command.Tx, req *pb.AddKeyPairRequest) (*pb.AddKeyPairResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if !IsPrincipal(tree.Find(tx, p)) {
		return nil, command.NotFound(p)
	}
	// A caller that adds a key for itself must be allowed to create lasting credentials. A caller with Actors,
	// whose credential another principal obtained for it, is exempt, because that is how compute services import
	// their users' key pairs. An identity source's limit on key lifetimes does not apply: a key pair cannot log in
	// to the cluster, and has no expiry.
	if p == tx.Caller.Principal && len(tx.Caller.Actors) == 0 {
		if err := mayOutliveCaller(tx, p, 0); err != nil {
			return nil, err
		}
	}
	existing := keyPairsOf(tx, p)
	if slices.ContainsFunc(existing, func(k keyPair) bool { return k.name == req.Name }) {
		return nil, fault.Exists.New("%s already has a key pair named %s", p, req.Name).With("path", string(p))
	}
	if len(existing) >= MaxKeyPairs {
		return nil, fault.Exhausted.New("%s has reached the limit of %d key pairs: remove one", p, len(existing)).With("path", string(p))
	}
	keyPairs.Put(tx.Tx, keyPair{keyPairKey{p, req.Name}, req.PublicKey, tx.Time})
	return &pb.AddKeyPairResponse{Index: tx.Index}, nil
}

func removeKeyPair(tx *command.Tx, req *pb.RemoveKeyPairRequest) (*pb.RemoveKeyPairResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	for _, k := range keyPairsOf(tx, p) {
		if k.name == req.Name {
			keyPairs.Delete(tx.Tx, k.keyPairKey)
			return &pb.RemoveKeyPairResponse{Index: tx.Index}, nil
		}
	}
	return nil, fault.NotFound.New("%s has no key pair %.80q", p, req.Name).With("path", string(p))
}

func listKeyPairs(v *command.ReadView, req *pb.KeyPairsRequest) (*pb.KeyPairsResponse, error) {
	p, err := ParsePrincipal(req.Principal)
	if err != nil {
		return nil, err
	}
	if !IsPrincipal(tree.Find(v, p)) {
		return nil, command.NotFound(p)
	}
	res := &pb.KeyPairsResponse{}
	for _, k := range keyPairsOf(v, p) {
		key := publicKeyOf(k.line)
		sha256Sum, md5Sum := sha256.Sum256(key), md5.Sum(key)
		var md5Hex []string
		for _, b := range md5Sum {
			md5Hex = append(md5Hex, hex.EncodeToString([]byte{b}))
		}
		res.KeyPairs = append(res.KeyPairs, &pb.KeyPair{
			Name: k.name, PublicKey: k.line, CreatedUnixNanos: k.created,
			Fingerprint: "SHA256:" + base64.RawStdEncoding.EncodeToString(sha256Sum[:]), Md5Fingerprint: "MD5:" + strings.Join(md5Hex, ":"),
		})
	}
	return res, nil
}

func keyPairsOf(r kv.Reader, p path.Path) (all []keyPair) {
	for k := range keyPairs.From(r, keyPairKey{principal: p}) {
		if k.principal != p {
			break
		}
		all = append(all, k)
	}
	return all
}

// moveKeyPairs moves a principal's key pairs to its new path, or deletes them if the new path is empty.
func moveKeyPairs(tx *command.Tx, from, to path.Path) {
	for _, k := range keyPairsOf(tx, from) {
		keyPairs.Delete(tx.Tx, k.keyPairKey)
		if to != "" {
			k.principal = to
			keyPairs.Put(tx.Tx, k)
		}
	}
}
