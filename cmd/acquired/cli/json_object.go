package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// This file adds fields to an answer that has its own JSON encoding.

// JoinJSON returns one JSON object with the fields of several values, in order. Each must encode as an object.
func JoinJSON(values ...any) ([]byte, error) {
	var fields [][]byte
	for _, value := range values {
		var encoded bytes.Buffer
		encoder := json.NewEncoder(&encoded)
		encoder.SetEscapeHTML(false)
		if err := encoder.Encode(value); err != nil {
			return nil, err
		}
		object := bytes.TrimSpace(encoded.Bytes())
		if object[0] != '{' {
			return nil, fmt.Errorf("%T is not a JSON object", value)
		}
		if inside := object[1 : len(object)-1]; len(inside) > 0 {
			fields = append(fields, inside)
		}
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(fields, []byte(","))), nil
}
