package datadir

import (
	"encoding/json"
	"strings"
)

// fence is appended to the node's name in the node.json of an encrypted directory. An older release then rejects the
// directory as belonging to another node, and its error shows this text. Without the fence it would report
// corruption.
const fence = " (encrypted: it needs acquired 0.8 or later)"

// Identity is the content of node.json.
type Identity struct {
	Owner
	Admission
	// DiskKeys are the ids of the keys that files may be encrypted with: see store/disk_key.go. An unencrypted
	// directory has none.
	DiskKeys []string `json:"disk_keys,omitempty"`
}

// storedIdentity is an Identity without its JSON methods.
type storedIdentity Identity

// MarshalJSON adds the fence.
func (i Identity) MarshalJSON() ([]byte, error) {
	if len(i.DiskKeys) > 0 {
		i.Node += fence
	}
	return json.Marshal(storedIdentity(i))
}

// UnmarshalJSON removes the fence.
func (i *Identity) UnmarshalJSON(content []byte) error {
	err := json.Unmarshal(content, (*storedIdentity)(i))
	i.Node = strings.TrimSuffix(i.Node, fence)
	return err
}
