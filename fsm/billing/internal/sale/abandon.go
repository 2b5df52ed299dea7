package sale

import (
	"crypto/sha256"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A service can abandon a Reserve request whose work it will not do. Repeated orders share one sale, so the sale tracks
// the requests that received it, called its holders. It is released only when the last holder abandons it.

// releaseFormat is the first format in which services can abandon orders, and administrators can release sales.
const releaseFormat = 6

// maxHolders is how many holders a sale tracks. Beyond that it forgets them all, and cannot be abandoned.
const maxHolders = 16

// holder is a hash of the id of a request that was given an open sale.
type holder [8]byte

func (h *holder) fields(f kv.Fields) kv.Fields { return f.Array(h[:]) }

func holderOf(requestID string) holder {
	hash := sha256.Sum256([]byte(requestID))
	return holder(hash[:])
}

// checkAbandon requires an empty id, so that an older node, which drops the field abandon, refuses the
// request instead of releasing the sale.
func checkAbandon(req *pb.FinishRequest) error {
	switch {
	case req.Abandon == nil:
		return nil
	case req.Id != "" || len(req.Measures) > 0:
		return fault.Invalid.New("abandon cannot be combined with id or measures: name the sale in abandon.sale")
	case req.Abandon.RequestId == "":
		return fault.Invalid.New("abandon requires the request id of the original Reserve call")
	}
	return nil
}

// addHolder adds the current request to the holders. It does nothing if the sale does not track its holders.
func (s *sale) addHolder(tx *command.Tx) {
	if len(s.holders) == 0 {
		return
	}
	s.holders = append(slices.Clone(s.holders), holderOf(tx.RequestID))
	if len(s.holders) > maxHolders {
		s.holders = nil
	}
	openSales.Put(tx.Tx, *s)
}

// abandon removes a request from the holders, and releases the sale if it was the last.
func (s *sale) abandon(tx *command.Tx, requestID string) {
	i := slices.Index(s.holders, holderOf(requestID))
	if i < 0 {
		return
	}
	if len(s.holders) == 1 {
		s.cancel(tx, abandoned)
		return
	}
	s.holders = slices.Concat(s.holders[:i], s.holders[i+1:])
	openSales.Put(tx.Tx, *s)
}
