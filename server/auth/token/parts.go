package token

import (
	"encoding/base64"
	"strings"

	"acquired/proto/fault"
)

// parts holds the decoded segments of a JWT. Only the header is parsed, because the payload cannot be
// trusted until the signature has been verified.
type parts struct {
	header  object
	payload []byte
	// signed is the input of the signature: the encoded header and payload, joined by a dot.
	signed    string
	signature []byte
}

// split decodes a JWT in compact serialization. It accepts only canonical base64url.
func split(token string) (parts, error) {
	encoded := strings.SplitN(token, ".", 4)
	if len(encoded) != 3 {
		return parts{}, fault.Unauthenticated.New("token is malformed: it must have three parts separated by dots")
	}
	var decoded [3][]byte
	for n, part := range encoded {
		data, ok := decode(part)
		if !ok {
			return parts{}, fault.Unauthenticated.New("part %d of the token is not valid base64url", n+1)
		}
		decoded[n] = data
	}
	header, err := parseObject(decoded[0])
	if err != nil {
		return parts{}, fault.Unauthenticated.New("token header %s", err)
	}
	return parts{
		header:    header,
		payload:   decoded[1],
		signed:    token[:strings.LastIndexByte(token, '.')],
		signature: decoded[2],
	}, nil
}

// checkLength rejects an oversized token, to bound the cost of hashing and parsing.
func checkLength(token string) error {
	if len(token) > MaxBytes {
		return fault.Unauthenticated.New("token is %d bytes long, over the limit of %d", len(token), MaxBytes)
	}
	return nil
}

var encoding = base64.RawURLEncoding.Strict()

// decode decodes canonical base64url. It checks for line breaks itself, because even the strict decoder
// ignores them.
func decode(part string) ([]byte, bool) {
	if strings.ContainsAny(part, "\r\n") {
		return nil, false
	}
	data, err := encoding.DecodeString(part)
	return data, err == nil
}
