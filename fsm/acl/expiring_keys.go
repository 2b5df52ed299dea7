package acl

import (
	"cmp"
	"fmt"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This query lists the access keys that expire soon, for the caller and the principals that it administers. It
// belongs to the Identity service, but is defined here because it checks permissions for each key.
var _ = command.DefineQuery(&Commands, "identity.expiring_access_keys", mayListExpiringKeys, listExpiringKeys)

// defaultKeyNotice is how far ahead the query looks if the request gives no time.
const defaultKeyNotice = 30 * calendar.Day

func mayListExpiringKeys(r kv.Reader, req *pb.ExpiringAccessKeysRequest) ([]command.Need, error) {
	if req.BeforeUnixNanos < 0 {
		return nil, fault.Invalid.New("the time must not be before 1970")
	}
	return command.Public(r, req)
}

func listExpiringKeys(v *command.ReadView, req *pb.ExpiringAccessKeysRequest) (*pb.ExpiringAccessKeysResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	// The cursor has the form "EXPIRY.ID", and identifies the last key of the previous page.
	var after pb.AccessKey
	if req.Cursor != "" {
		if _, err := fmt.Sscanf(req.Cursor, "%d.%s", &after.ExpiresUnixNanos, &after.Id); err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	before := cmp.Or(req.BeforeUnixNanos, v.Time+defaultKeyNotice)
	administers := MayOne(v, &v.Caller, v.Time, command.Admin)
	var keys []*pb.AccessKey
	for k := range identity.KeysExpiringBefore(v, before) {
		owner := path.Path(k.Principal)
		if compareExpiries(&after, k) < 0 && (owner == v.Caller.Principal || administers(owner)) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareExpiries)
	if len(keys) <= limit {
		return &pb.ExpiringAccessKeysResponse{Keys: keys}, nil
	}
	last := keys[limit-1]
	return &pb.ExpiringAccessKeysResponse{Keys: keys[:limit], Cursor: fmt.Sprintf("%d.%s", last.ExpiresUnixNanos, last.Id)}, nil
}

func compareExpiries(a, b *pb.AccessKey) int {
	return cmp.Or(cmp.Compare(a.ExpiresUnixNanos, b.ExpiresUnixNanos), cmp.Compare(a.Id, b.Id))
}
