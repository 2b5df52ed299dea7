package request

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Pending reports whether a request is stored as open, and asks for a command of req's type. If so, it decodes the
// command into req, and returns the asker. It checks no permissions.
func Pending(r kv.Reader, id string, req proto.Message) (asker path.Path, ok bool) {
	found, err := find(r, id)
	if err != nil || found.state != open || found.kind != string(proto.MessageName(req)) {
		return "", false
	}
	return found.asker.Current(r), proto.Unmarshal(found.message, req) == nil
}
