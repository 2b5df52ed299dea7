// Command sales has the paid service of sales.examples.sh. Its arguments are the name of an example, the
// resource, and the pid of the only node. USER_KEYS has the customers' access keys. It prints how often it gave
// each answer, and the script checks what was charged.
package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"acquired/client"
	"acquired/client/service"
	pb "acquired/proto/acquired/v1"
)

// A client queues 8192 writes.
const (
	overHalfAQueue = 4500
	nearlyAQueue   = 8000
	overAQueue     = 8500
)

var examples = map[string]func(*shop){
	"rush":     (*shop).serveRush,
	"outage":   (*shop).serveRushAfterOutage,
	"streams":  (*shop).closeStreamsBehindOrders,
	"retries":  (*shop).serveRetriesBehindOtherWrites,
	"hang-ups": (*shop).closeAllStreamsInOutage,
}

func main() {
	if len(os.Args) != 4 || examples[os.Args[1]] == nil {
		log.Fatal("usage: sales EXAMPLE RESOURCE PID")
	}
	s := &shop{keys: strings.Fields(os.Getenv("USER_KEYS")), answers: map[int]int{}}
	var err error
	s.node, err = strconv.Atoi(os.Args[3])
	must(err)
	config, err := client.LoadContext("")
	must(err)
	config.Timeout = 3 * time.Minute // so that a busy machine does not look like a longer outage
	s.cluster, err = client.Dial(context.Background(), config)
	must(err)
	defer s.cluster.Close()
	s.service = service.New(s.cluster, os.Args[2])

	examples[os.Args[1]](s)
	s.handlers.Wait()
	var counts []string
	for _, status := range slices.Sorted(maps.Keys(s.answers)) {
		counts = append(counts, fmt.Sprintf("%dx%d", s.answers[status], status))
	}
	fmt.Println(strings.Join(counts, " "))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// A shop reserves two tokens for each order, and uses one.
type shop struct {
	cluster  *client.Client
	service  *service.Service
	keys     []string
	node     int
	handlers sync.WaitGroup

	mu sync.Mutex
	// answers counts the HTTP statuses.
	answers map[int]int
}

var oneToken = service.Measures{"tokens": 1}

// reserve takes the customers in turn, because each can have only 2000 open sales.
func (s *shop) reserve(turn int, id string) (*service.Sale, error) {
	order := service.Order{ID: id, Authorization: "Bearer " + s.keys[turn%len(s.keys)], AtMost: service.Measures{"tokens": 2}}
	return s.service.Reserve(context.Background(), order)
}

func (s *shop) answer(err error) {
	status := http.StatusOK
	if err != nil {
		w := httptest.NewRecorder()
		service.Refuse(w, err)
		status = w.Code
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[status]++
}

// sell is the handler of docs/connect/paid-service.md.
func (s *shop) sell(turn int, id string) error {
	sale, err := s.reserve(turn, id)
	if err != nil {
		return err
	}
	defer sale.Close()
	_, err = sale.Finish(context.Background(), oneToken)
	return err
}

// start runs a handler so many times at once. It returns when all have begun.
func (s *shop) start(count int, handle func(int)) {
	var begun sync.WaitGroup
	begun.Add(count)
	for i := range count {
		s.handlers.Go(func() {
			begun.Done()
			handle(i)
		})
	}
	begun.Wait()
}

// duringOutage freezes the node while calls pile up.
func (s *shop) duringOutage(pileUp func()) {
	must(syscall.Kill(s.node, syscall.SIGSTOP))
	pileUp()
	must(syscall.Kill(s.node, syscall.SIGCONT))
}

// openStreams returns sales that have each delivered one token.
func (s *shop) openStreams(count int) []*service.Sale {
	const atOnce = 500
	sales := make([]*service.Sale, count)
	for chunk := range slices.Chunk(sales, atOnce) {
		s.start(len(chunk), func(i int) {
			sale, err := s.reserve(i, "")
			must(err)
			must(sale.Add(oneToken))
			chunk[i] = sale
		})
		s.handlers.Wait()
	}
	return sales
}

func (s *shop) closeStreams(sales []*service.Sale) {
	s.start(len(sales), func(i int) { s.answer(sales[i].Close()) })
}

func (s *shop) serveRush() {
	s.start(nearlyAQueue, func(i int) { s.answer(s.sell(i, "")) })
}

func (s *shop) serveRushAfterOutage() {
	s.duringOutage(s.serveRush)
}

// closeStreamsBehindOrders has waiting orders from strangers, whose answers it does not count.
func (s *shop) closeStreamsBehindOrders() {
	sales := s.openStreams(50)
	s.duringOutage(func() {
		s.start(overAQueue, func(int) { s.service.Reserve(context.Background(), service.Order{AtMost: oneToken}) })
		s.closeStreams(sales)
	})
}

// serveRetriesBehindOtherWrites gets 20 orders three times each, while another part of the program has
// filled more than half of the queue.
func (s *shop) serveRetriesBehindOtherWrites() {
	s.duringOutage(func() {
		s.start(overHalfAQueue, func(int) {
			s.cluster.Ledger.CreateAsset(context.Background(), &pb.CreateAssetRequest{Code: "USD"})
		})
		s.start(60, func(i int) { s.answer(s.sell(i%20, fmt.Sprint("order-", i%20))) })
	})
}

func (s *shop) closeAllStreamsInOutage() {
	sales := s.openStreams(overAQueue)
	s.duringOutage(func() { s.closeStreams(sales) })
}
