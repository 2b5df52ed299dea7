package workload

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"acquired/jepsen/internal/testbed"
	pb "acquired/proto/acquired/v1"
)

// order is what a buyer knows about the requests with one idempotency key.
type order struct {
	buyer  buyer
	key    string
	tokens int
	// placed is the time of the run before the first request, and lastAnswer that of the last response.
	placed, lastAnswer time.Duration
	// prompted is set once a replica may have the prompt, without which it cannot finish.
	prompted bool
	// statuses has those of all responses. 100 Continue means that the money was reserved.
	statuses []int
	// receipts has the sale's id from each successful response.
	receipts []string
}

func (s *shop) newOrder(p *Process, b buyer, tokens int) *order {
	o := &order{buyer: b, key: p.Name(), tokens: tokens, placed: p.load.recorder.Now()}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.orders = append(s.orders, o)
	return o
}

// purchase is an HTTP request whose sale is reserved, and whose replica waits for the prompt.
// The methods of a nil purchase do nothing.
type purchase struct {
	order     *order
	conn      net.Conn
	responses *bufio.Reader
	now       func() time.Duration
}

const promptWord = "word "

// reserve sends the headers of a request, and returns nil unless the replica asks for the body.
// Go's server does that when the handler first reads it, which is after Reserve.
func (s *shop) reserve(ctx context.Context, p *Process, o *order, at *testbed.Replica) *purchase {
	conn, err := at.Dial(ctx)
	if err != nil {
		return nil
	}
	// The replica's own timeouts are much shorter.
	_ = conn.SetDeadline(time.Now().Add(5 * time.Minute))
	fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: llm\r\nAuthorization: %s\r\nIdempotency-Key: %s\r\nContent-Length: %d\r\nExpect: 100-continue\r\n\r\n",
		s.authorizations[o.buyer], o.key, o.tokens*len(promptWord))
	r := &purchase{order: o, conn: conn, responses: bufio.NewReader(conn), now: p.load.recorder.Now}
	if r.readStatus() != http.StatusContinue {
		conn.Close()
		return nil
	}
	return r
}

// readStatus records the next response, and returns its status, or 0 if the replica was killed.
func (r *purchase) readStatus() int {
	res, err := http.ReadResponse(r.responses, nil)
	if err != nil {
		return 0
	}
	o := r.order
	o.statuses, o.lastAnswer = append(o.statuses, res.StatusCode), r.now()
	if res.StatusCode == http.StatusOK {
		o.receipts = append(o.receipts, res.Header.Get("Receipt"))
	}
	return res.StatusCode
}

func (r *purchase) sendPrompt() {
	if r != nil {
		r.order.prompted = true
		_, _ = io.WriteString(r.conn, strings.Repeat(promptWord, r.order.tokens))
	}
}

func (r *purchase) awaitAnswer() {
	if r != nil {
		r.readStatus()
		r.conn.Close()
	}
}

// complete lets the replicas finish the purchases concurrently.
func complete(purchases ...*purchase) {
	for _, r := range purchases {
		r.sendPrompt()
	}
	for _, r := range purchases {
		r.awaitAnswer()
	}
}

// withOrder runs a scenario with a new order and the replicas in random order. No restore happens meanwhile.
func (s *shop) withOrder(p *Process, scenario func(o *order, first, second *testbed.Replica)) {
	p.load.gate.RLock()
	defer p.load.gate.RUnlock()
	i := p.IntN(2)
	scenario(s.newOrder(p, uncappedBuyer, 1+p.IntN(9)), s.replicas[i], s.replicas[1-i])
}

func (s *shop) buy(ctx context.Context, p *Process) {
	s.withOrder(p, func(o *order, first, _ *testbed.Replica) {
		complete(s.reserve(ctx, p, o, first))
	})
}

// buyTwice sends one order to both replicas at once, and then once more.
func (s *shop) buyTwice(ctx context.Context, p *Process) {
	s.withOrder(p, func(o *order, first, second *testbed.Replica) {
		complete(s.reserve(ctx, p, o, first), s.reserve(ctx, p, o, second))
		complete(s.reserve(ctx, p, o, first))
	})
}

// killDuringWork leaves a reservation that nobody finishes or releases.
func (s *shop) killDuringWork(ctx context.Context, p *Process) {
	s.withOrder(p, func(o *order, first, _ *testbed.Replica) {
		r := s.reserve(ctx, p, o, first)
		first.Kill()
		r.awaitAnswer()
	})
}

// killDuringFinish kills a replica at about the time of its Finish, and retries at the other.
func (s *shop) killDuringFinish(ctx context.Context, p *Process) {
	s.withOrder(p, func(o *order, first, second *testbed.Replica) {
		r := s.reserve(ctx, p, o, first)
		r.sendPrompt()
		time.Sleep(time.Duration(p.IntN(3000)) * time.Microsecond)
		first.Kill()
		r.awaitAnswer()
		complete(s.reserve(ctx, p, o, second))
	})
}

// exceedCap tries to have three reservations at once, and shows the ledger to the model.
// It sets the cap each time, because a restore can undo it.
func (s *shop) exceedCap(ctx context.Context, p *Process) {
	p.load.gate.RLock()
	restores := len(p.load.backups)
	p.load.gate.RUnlock()
	err := setMemberCap(ctx, p)

	p.load.gate.RLock()
	defer p.load.gate.RUnlock()
	if err != nil || len(p.load.backups) != restores {
		return
	}
	before := readCappedBalance(ctx, p)
	var purchases []*purchase
	for i := range 3 {
		purchases = append(purchases, s.reserve(ctx, p, s.newOrder(p, cappedBuyer, 1), s.replicas[i%2]))
	}
	after := readCappedBalance(ctx, p)
	if slices.ContainsFunc(purchases, func(r *purchase) bool { return r != nil }) {
		s.checkCap(number(before.GetDebitsPosted()), number(after.GetDebitsPending()))
	}
	complete(purchases...)
}

// readCappedBalance makes a latest read, and returns nil if it fails.
func readCappedBalance(ctx context.Context, p *Process) *pb.BalanceResponse {
	res, _ := pb.NewLedgerClient(p).Accounts(ctx, &pb.AccountsRequest{Under: salesAccounts}, latestRead{})
	for _, a := range res.GetAccounts() {
		if a.Path == cappedBuyer.account() {
			return a.Balance
		}
	}
	return nil
}

// checkCap takes what was paid before a reservation was admitted, and what was reserved after it. One read
// cannot show a violation, because a sale that finishes after its expiry is charged whatever the cap.
func (s *shop) checkCap(paid, reserved int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overCap == nil && paid+reserved > memberCap {
		s.overCap = fmt.Errorf("%s has reserved %d after paying %d, with a cap of %d", cappedBuyer.user(), reserved, paid, memberCap)
	}
}
