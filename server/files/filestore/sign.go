package filestore

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"time"

	"acquired/fsm/core/command"
	"acquired/proto/fault"
	"acquired/server/files/blob"
)

// uploadLifetime is how long after signing an upload may begin.
const uploadLifetime = 15 * time.Minute

// Upload is one PUT of an object, or of a part if UploadID is set.
type Upload struct {
	Key, UploadID string
	Part          int
	// Content must have both checksums.
	Content blob.Content
	Label   string
	// Grant is passed to Registry.Authorize if the transfer goes through a node. The client cannot read it.
	Grant []byte
	// Relay sends the transfer through a node even if the store could take it directly.
	Relay bool `json:"-"`
}

// Download is a GET of an object, or of any ranges of it.
type Download struct {
	Key string
	// Size and SHA256 are what the object must have.
	Size   int64
	SHA256 []byte
	// ContentType and Disposition are headers of the response. The default is a binary attachment.
	ContentType, Disposition string
	// Grant and Relay are as in Upload.
	Grant []byte
	Relay bool `json:"-"`
}

func (d Download) withDefaults() Download {
	d.ContentType, d.Disposition = cmp.Or(d.ContentType, "application/octet-stream"), cmp.Or(d.Disposition, "attachment")
	return d
}

// SignPut returns a request that stores exactly the given content. Call Writable first.
func (t *Tier) SignPut(ctx context.Context, u Upload) (blob.Request, error) {
	if len(u.Content.SHA256) != sha256.Size || len(u.Content.MD5) != md5.Size {
		return blob.Request{}, fault.Invalid.New("an upload requires a SHA-256 of %d bytes and an MD5 of %d bytes", sha256.Size, md5.Size)
	}
	if u.Relay || !t.Record.DirectUploads {
		return t.signRelayed(http.MethodPut, token{Upload: &u}, uploadLifetime)
	}
	// The Go client adds If-None-Match to the upload itself. Other programs need not, and would fail if that condition
	// rejected a retry. So the signature requires the condition only if the cluster may be a clone.
	options := blob.Options{Label: u.Label, Class: t.Class, Exclusive: t.registry.DeletionsPaused()}
	return t.S3.PresignUpload(ctx, blob.Upload{
		Key: u.Key, UploadID: u.UploadID, Part: u.Part, Content: u.Content, Options: options,
	}, uploadLifetime)
}

// SignGet returns a request that reads an object.
func (t *Tier) SignGet(ctx context.Context, d Download) (blob.Request, error) {
	lifetime := time.Duration(t.Record.URLLifetime)
	if d.Relay || t.S3 == nil {
		return t.signRelayed(http.MethodGet, token{Download: &d}, lifetime)
	}
	d = d.withDefaults()
	return t.S3.PresignDownload(ctx, d.Key, d.ContentType, d.Disposition, lifetime)
}

// token is the content of a URL that points at a node. Any node accepts it.
type token struct {
	Tier     string
	Expires  int64
	Upload   *Upload   `json:",omitempty"`
	Download *Download `json:",omitempty"`
}

func (t *Tier) signRelayed(method string, content token, lifetime time.Duration) (blob.Request, error) {
	base := t.registry.config.URL()
	if base == "" {
		return blob.Request{}, fault.Conflict.New("cannot transfer files of store %s: they pass through the nodes, and this node has no HTTPS port; set https.listen", t.Record.Name)
	}
	expires := t.registry.backend.Clock().Now().Add(lifetime)
	content.Tier, content.Expires = t.Name, expires.UnixNano()
	return blob.Request{Method: method, URL: base + routePrefix + t.tokens.seal(content), Expires: expires}, nil
}

// tokens encrypts and decrypts the tokens in URLs. Each token has its own key, derived from a random salt, so
// random nonces cannot collide however many URLs are signed.
type tokens struct{ secret []byte }

const saltBytes = 24

func (r *Registry) tokens(v *command.ReadView) (tokens, error) {
	secret, err := r.keyring.Derive(v, fileURLs, "acquired file url v1", 32)
	return tokens{secret}, err
}

func (t tokens) cipher(salt []byte) cipher.AEAD {
	// None of these fails with a key of 32 bytes.
	key, _ := hkdf.Expand(sha256.New, t.secret, string(salt), 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

func (t tokens) seal(content token) string {
	plain, _ := json.Marshal(content) // cannot fail
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	return base64.RawURLEncoding.EncodeToString(t.cipher(salt).Seal(salt, nil, plain, nil))
}

func (t tokens) open(text string) (content token, ok bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(sealed) < saltBytes {
		return token{}, false
	}
	plain, err := t.cipher(sealed[:saltBytes]).Open(nil, nil, sealed[saltBytes:], nil)
	ok = err == nil && json.Unmarshal(plain, &content) == nil
	return content, ok
}
