package sale

import (
	"math/big"

	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/proto/fault"
)

// timeKey orders sales by a time.
type timeKey struct {
	when int64
	id   saleID
}

func (k *timeKey) fields(f kv.Fields) kv.Fields { return f.Int(&k.when).Array(k.id[:]) }

// AppendKey implements kv.Key.
func (k timeKey) AppendKey(b []byte) []byte {
	return k.id.AppendKey(kv.AppendUint64Key(b, uint64(k.when)))
}

func idOf(s sale) saleID { return s.id }

var (
	// openSales has the reserved sales, in the order in which they expire.
	openSales = kv.NewTable(&schema.Tables, "usage/open_sale", (*sale).fields, func(s sale) timeKey { return timeKey{s.expires, s.id} }, kv.Resident)
	openByID  = kv.NewUnique(&schema.Tables, openSales, "usage/open_sale_by_id", idOf)
	// endedSales has the others, in the order in which they are deleted.
	endedSales = kv.NewTable(&schema.Tables, "usage/ended_sale", (*sale).fields, func(s sale) timeKey { return timeKey{s.started, s.id} }, 0)
	endedByID  = kv.NewUnique(&schema.Tables, endedSales, "usage/ended_sale_by_id", idOf).Filtered()

	openCounts = kv.NewTable(&schema.Tables, "usage/open_sale_count", (*openCount).fields,
		func(c openCount) schema.NodeID { return schema.NodeID(c.node) }, kv.Resident)

	_ = facts.Ignore(facts.Traffic, openSales, endedSales)
	_ = facts.Ignore(facts.Derived, openCounts)
)

func find(r kv.Reader, id saleID) (s sale, ok bool) {
	if s, ok := openByID.Find(r, id); ok {
		return s, true
	}
	return endedByID.Find(r, id)
}

func notFound(id saleID) error {
	return fault.NotFound.New("sale %s does not exist, or you do not have permission to access it", id).With("id", id.String())
}

// openCount counts the open sales of a user, or of everyone.
type openCount struct {
	node  uint64
	sales int64
}

// everyone is the key of the count for the whole cluster. Other keys are the node ids (NodeID) of users.
const everyone = 0

func (c *openCount) fields(f kv.Fields) kv.Fields { return f.Uint(&c.node).Int(&c.sales) }

func countOpen(r kv.Reader, node uint64) int64 {
	count, _ := openCounts.Get(r, schema.NodeID(node))
	return count.sales
}

// open stores a new sale.
func (s *sale) open(tx *command.Tx) {
	if tx.Format >= releaseFormat {
		s.holders = []holder{holderOf(tx.RequestID)}
	}
	openSales.Insert(tx.Tx, *s)
	s.updateCounts(tx, +1)
}

// close removes a sale from the open ones. It must be followed by end.
func (s *sale) close(tx *command.Tx) {
	openSales.Delete(tx.Tx, timeKey{s.expires, s.id})
	s.updateCounts(tx, -1)
}

// updateCounts adds change, +1 or -1, to the open sales of the user and of the cluster, and updates the user's cap.
func (s *sale) updateCounts(tx *command.Tx, change int64) {
	purchase := funds.Purchase{Purpose: ledger.Purpose{Project: s.project, Person: s.user}}
	purchase.AddUnfinished(tx.Tx, s.capAsset, new(big.Int).Mul(s.capCost.Big(), big.NewInt(change)))
	for _, node := range [...]uint64{everyone, s.user.NodeID} {
		count := openCount{node, countOpen(tx, node) + change}
		if count.sales == 0 {
			openCounts.Delete(tx.Tx, schema.NodeID(node))
		} else {
			openCounts.Put(tx.Tx, count)
		}
	}
}

// end stores a sale in its final state. The sale must no longer hold any money.
func (s *sale) end(tx *command.Tx, finalState state) {
	wasOpen := s.state == reserved
	s.state = finalState
	s.reservation = funds.Reservation{}
	s.holders = nil
	if wasOpen {
		endedSales.Insert(tx.Tx, *s)
	} else {
		endedSales.Put(tx.Tx, *s)
	}
}

// cancel ends an open sale without a charge.
func (s *sale) cancel(tx *command.Tx, finalState state) {
	s.close(tx)
	s.reservation.Release(tx)
	s.end(tx, finalState)
}
