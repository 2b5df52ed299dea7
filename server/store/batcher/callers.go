package batcher

import "sync"

// queuedByCaller keeps one principal from filling the queue of a batcher. Operators are exempt.
type queuedByCaller struct {
	mu     sync.Mutex
	queued map[string]queuedCommands
}

type queuedCommands struct {
	count int
	bytes int64
}

// add counts a proposal, unless its caller already has three quarters of the queue.
func (q *queuedByCaller) add(p *proposal, maxCommands int, maxBytes int64) bool {
	caller := p.command.Caller
	if caller.GetOperator() {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.queued[caller.GetPrincipal()]
	if own.count > 0 && (own.count >= maxCommands-maxCommands/4 || own.bytes+p.size > maxBytes-maxBytes/4) {
		return false
	}
	if q.queued == nil {
		q.queued = make(map[string]queuedCommands)
	}
	q.queued[caller.GetPrincipal()] = queuedCommands{own.count + 1, own.bytes + p.size}
	return true
}

// remove undoes add.
func (q *queuedByCaller) remove(p *proposal) {
	caller := p.command.Caller
	if caller.GetOperator() {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.queued[caller.GetPrincipal()]
	if own.count == 1 {
		delete(q.queued, caller.GetPrincipal())
		return
	}
	q.queued[caller.GetPrincipal()] = queuedCommands{own.count - 1, own.bytes - p.size}
}
