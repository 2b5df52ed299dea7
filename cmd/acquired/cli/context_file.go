package cli

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"acquired/client/contextfile"
	"acquired/server/transport/pki"
)

// ContextFile holds a cluster's addresses and the credential to use with it. Treat it as a secret: it may contain
// a private key or a token.
type ContextFile = contextfile.File

// CurrentAddresses returns the addresses of a context, updated with the members that it has learned.
func CurrentAddresses(c ContextFile) []string { return c.CurrentAddresses(contextfile.MembersDir()) }

// credentialKind returns the kind of credential in a context: "certificate", "token" or "none".
func credentialKind(c ContextFile) string {
	switch {
	case c.Certificate != "":
		return "certificate"
	case c.Token != "":
		return "token"
	}
	return "none"
}

// CertificateOf returns the identity and the expiry time of a context's certificate.
func CertificateOf(c ContextFile) (subject pki.Identity, expires time.Time, err error) {
	block, _ := pem.Decode([]byte(c.Certificate))
	if block == nil {
		return subject, expires, errors.New("it is not in PEM format")
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return subject, expires, err
	}
	subject, err = pki.IdentityOf(certificate)
	return subject, certificate.NotAfter, err
}

// ReadContextFile reads a context file. It rejects a file that contains a secret and is readable by other users.
func ReadContextFile(path string) (ContextFile, error) {
	c, err := contextfile.Read(path)
	if err == nil {
		return c, nil
	}
	if _, ok := errors.AsType[*contextfile.ExposedError](err); ok {
		return c, WithHint(&UsageError{err}, "chmod 600 %s", path)
	}
	return c, &UsageError{err}
}

// DecodeStrict decodes a single YAML document, and rejects unknown keys.
func DecodeStrict(content []byte, into any) error { return contextfile.DecodeStrict(content, into) }

// DescribeYAML rewrites a YAML decoding error as one line, such as "unknown key NAME".
func DescribeYAML(err error) error { return contextfile.DescribeYAML(err) }

// ContextStore is the directory that holds the user's named contexts.
type ContextStore struct{ contextfile.Store }

// OpenContexts returns the user's context store. Its directory need not exist yet.
func OpenContexts() (ContextStore, error) {
	store, err := contextfile.Open()
	if err != nil {
		return ContextStore{}, &UsageError{err}
	}
	return ContextStore{store}, nil
}

// FileExists reports whether a file or directory exists at path.
func FileExists(path string) bool { _, err := os.Stat(path); return err == nil }

// CheckContextName returns a usage error if name is not a valid context name. Names are used as file names.
func CheckContextName(name string) error {
	if err := contextfile.CheckName(name); err != nil {
		return &UsageError{err}
	}
	return nil
}

// SetCurrent selects the current context. An empty name clears the selection.
func (s ContextStore) SetCurrent(name string) error {
	if name == "" {
		if err := os.Remove(s.CurrentPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := os.MkdirAll(s.Home, 0o700); err != nil {
		return err
	}
	return ReplaceFile(s.CurrentPath(), []byte(name+"\n"))
}

// Save stores a context under a name, replacing any existing context of that name.
func (s ContextStore) Save(name string, c ContextFile) error {
	content, err := c.Encode()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(s.Path(name)), 0o700); err != nil {
		return err
	}
	return ReplaceFile(s.Path(name), content)
}

// names returns the names of the stored contexts, sorted by file name.
func (s ContextStore) names() ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(s.Home, "contexts"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, Usage("list contexts: %w", err)
	}
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), ".yaml"); ok && contextfile.CheckName(name) == nil {
			names = append(names, name)
		}
	}
	return names, nil
}

// locate is like Locate, but returns usage errors, with a hint if the user has no context at all.
func (s ContextStore) locate(value string) (name, path string, err error) {
	name, path, err = s.Locate(value)
	switch {
	case errors.Is(err, contextfile.ErrNone):
		err = WithHint(&UsageError{err}, "start a trial node with acquired agent --dev, "+
			"log in to your centre with acquired login https://CONSOLE, or use --context FILE")
	case err != nil:
		err = &UsageError{err}
	}
	return name, path, err
}

// load reads the context that value selects: a name, a file, or the default if it is empty.
func (s ContextStore) load(value string) (ContextFile, error) {
	name, path, err := s.locate(value)
	if err != nil {
		return ContextFile{}, err
	}
	c, err := ReadContextFile(path)
	if name != "" && errors.Is(err, fs.ErrNotExist) {
		return c, WithHint(Usage("context %q not found: %w", name, err), "acquired context list")
	}
	return c, err
}

// LoadContext reads the context selected by --context, the environment or "context use", in that order. A token in
// the environment replaces the context's credential.
func (g *Globals) LoadContext() (ContextFile, error) {
	c, err := g.LoadStoredContext()
	if err != nil {
		return ContextFile{}, err
	}
	return g.withTokenVariable(c)
}

// LoadStoredContext is LoadContext without the environment's token.
func (g *Globals) LoadStoredContext() (ContextFile, error) {
	contexts, err := OpenContexts()
	if err != nil {
		return ContextFile{}, err
	}
	c, err := contexts.load(g.Context)
	if err != nil {
		return ContextFile{}, fmt.Errorf("context: %w", err)
	}
	return c, nil
}
