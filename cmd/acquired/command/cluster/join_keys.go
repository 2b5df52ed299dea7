package cluster

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/server/auth/seal"
	"acquired/server/transport/pki"
)

// This file copies the shared key files and the HTTPS certificate to a joining node. Running members report only the
// ids of their keys. The cluster directory has a copy of each file for each node, and some copies may predate a key
// rotation, so the ids decide which copy the new node gets.

// A sharedKey is a kind of key file that all nodes have.
type sharedKey struct {
	setting string
	path    func(AgentConfig) string
	// ids returns the ids of the keys in a file as nodes report them, the primary first.
	ids func(content []byte) ([]string, error)
}

var sharedKeys = []sharedKey{
	{gossipKeySetting, func(c AgentConfig) string { return c.Gossip.Key }, gossipKeyIDs},
	{sealingKeySetting, func(c AgentConfig) string { return c.SealingKey }, sealingKeyIDs},
}

func gossipKeyIDs(content []byte) (ids []string, err error) {
	primary, other, err := parseGossipKeys(content)
	if err != nil {
		return nil, err
	}
	for _, key := range [][]byte{primary, other} {
		if key != nil {
			sum := sha256.Sum256(key)
			ids = append(ids, strings.ToLower(base32.StdEncoding.EncodeToString(sum[:5])))
		}
	}
	return ids, nil
}

func sealingKeyIDs(content []byte) ([]string, error) {
	kek, err := seal.ParseKEK(content)
	if err != nil {
		return nil, err
	}
	return kek.IDs(), nil
}

// A keyFile is one node's copy of a sharedKey.
type keyFile struct {
	path     string
	content  []byte
	modified time.Time
	// compatible counts the members whose primary key is in the file. identical counts the members that have exactly
	// the keys in the file.
	compatible, identical int
}

// read reads one node's copy of the key file, and compares it with inUse, the key ids that the members report.
func (k sharedKey) read(c AgentConfig, inUse variants) (keyFile, error) {
	path := c.Path(k.path(c))
	content, err := cli.ReadSecret(path)
	if err != nil {
		return keyFile{}, err
	}
	ids, err := k.ids(content)
	if err != nil {
		return keyFile{}, cli.Usage("%s: %w", path, err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return keyFile{}, err
	}
	file := keyFile{path: path, content: content, modified: info.ModTime()}
	for _, v := range inUse {
		primary, _, _ := strings.Cut(v.value, " ")
		if slices.Contains(ids, primary) {
			file.compatible += len(v.nodes)
		}
		if strings.Join(ids, " ") == v.value {
			file.identical += len(v.nodes)
		}
	}
	return file, nil
}

// readAll returns the copies that can be read, and fails if there are none.
func (k sharedKey) readAll(configs []AgentConfig, inUse variants) ([]keyFile, error) {
	var files []keyFile
	var firstErr error
	for _, c := range configs {
		file, err := k.read(c, inUse)
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			continue
		}
		files = append(files, file)
	}
	if len(files) == 0 {
		return nil, firstErr
	}
	return files, nil
}

// inheritKey copies the key file that matches the most members or, in a tie, the newest one. If every copy is out of
// date, it writes no file, so that the node cannot start with a retired key. That is only a warning, because the
// operator may deploy keys separately.
func (n *newNode) inheritKey(kind sharedKey) error {
	inUse := variantsOf(n.members, kind.setting)
	configs := n.folder.Nodes
	if len(inUse) == 0 {
		configs = n.memberConfigs()
	}
	files, err := kind.readAll(configs, inUse)
	if err != nil {
		return err
	}
	best := slices.MaxFunc(files, func(a, b keyFile) int {
		return cmp.Or(a.compatible-b.compatible, a.identical-b.identical, a.modified.Compare(b.modified))
	})
	copiesDiffer := slices.ContainsFunc(files, func(f keyFile) bool { return !bytes.Equal(f.content, best.content) })
	name := kind.path(n.config)
	switch {
	case len(inUse) > 0 && best.compatible == 0:
		n.warn("%s was not written, because every copy here is out of date: copy it from the machine of %s before you start the node",
			name, inUse[0].nodes[0])
		return nil
	case len(inUse) > 1, len(inUse) == 1 && best.identical == 0:
		n.warn("%s is a copy of %s, but not all running nodes use that key: include the new node when you finish the rotation", name, best.path)
	case len(inUse) == 0 && copiesDiffer:
		n.warn("the copies of %s differ, and the new node gets the newest, %s", name, best.path)
	}
	n.files = append(n.files, namedFile{name, best.content})
	return nil
}

// webCertificateID returns the id that the node would report for https.certificate.
func (c AgentConfig) webCertificateID() string {
	certificate, err := c.webCertificate()
	if err != nil {
		return "unreadable"
	}
	if certificate == nil {
		return noCertificate
	}
	return fmt.Sprintf("%x", sha256.Sum256(certificate.Certificate[0]))
}

// inheritCertificate copies the HTTPS certificate that the nodes share. If there is none to copy, it clears the
// settings that require a certificate, so that the node can still start.
func (n *newNode) inheritCertificate(sources []profile) {
	id := n.choose(sources, certificateSetting, noCertificate)
	if id != noCertificate {
		for _, c := range n.folder.Nodes {
			if c.webCertificateID() == id && n.copyCertificate(c) == nil {
				return
			}
		}
		n.warn("set https.certificate and https.key in the new agent.yaml yourself: no agent.yaml here names a readable copy of the current certificate")
	}
	https := &n.config.HTTPS
	if strings.HasPrefix(https.URL, "https:") && len(https.TrustedProxies) == 0 {
		n.warn("set https.url to %q once the new node has a certificate", https.URL)
		https.URL = ""
	}
	if https.URL == "" && https.Files != "" && https.localConsole() == "" {
		n.warn("set https.files to %q once the new node has https.url", https.Files)
		https.Files = ""
	}
}

// copyCertificate gives the new node the HTTPS certificate and key of another node.
func (n *newNode) copyCertificate(from AgentConfig) error {
	certificate, err := cli.ReadInput(nil, from.Path(from.HTTPS.Certificate))
	if err != nil {
		return err
	}
	key, err := cli.ReadSecret(from.Path(from.HTTPS.Key))
	if err != nil {
		return err
	}
	https := &n.config.HTTPS
	if pki.IsLoopback(n.config.advertisedHost()) && from.isOutside(from.HTTPS.Certificate) && from.isOutside(from.HTTPS.Key) {
		// Nodes on one machine share these files, so a renewal reaches all of them.
		https.Certificate, https.Key = from.HTTPS.Certificate, from.HTTPS.Key
		return nil
	}
	https.Certificate, https.Key = "https.crt", "https.key"
	n.files = append(n.files, namedFile{https.Certificate, certificate}, namedFile{https.Key, key})
	n.warn("https.crt and https.key are copies: replace them whenever you renew %s", from.Path(from.HTTPS.Certificate))
	return nil
}

// isOutside reports whether a path of the configuration leads out of the node's folder.
func (c AgentConfig) isOutside(path string) bool {
	return !strings.HasPrefix(c.Path(path), c.folder+string(filepath.Separator))
}
