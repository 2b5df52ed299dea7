package service_test

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"acquired/client/service"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func TestManualShowsTheTestedPatterns(t *testing.T) {
	page, err := os.ReadFile("../../docs/connect/paid-service.md")
	must(t, err)
	tested, err := os.ReadFile("manual_test.go")
	must(t, err)
	for _, declaration := range regexp.MustCompile(`(?ms)^(func|type) .*?^}`).FindAllString(string(tested), -1) {
		if !strings.Contains(string(page), declaration) {
			t.Errorf("the manual does not show\n%s", declaration)
		}
	}
}

func TestGatewayChargesForWhatItStreamed(t *testing.T) {
	const answer = "one\ntwo\nthree\n"
	s := &shop{Centre: servertest.StartCentre(t), t: t}
	model := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/error" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		io.WriteString(w, answer)
		w.(http.Flusher).Flush()
		switch r.URL.Path {
		case "/hang-up":
			<-r.Context().Done()
		case "/crash":
			panic(http.ErrAbortHandler)
		}
	}))
	defer model.Close()
	target, _ := url.Parse(model.URL)
	handler, panics := gateway(s.Service("/resource/llm", "tokens", "0.01 USD"), target), make(chan any, 1)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() { panics <- recover() }()
		handler(w, r)
	}))
	defer front.Close()

	authorization := s.Member("bo", "lab", "100.00 USD")
	for _, test := range []struct {
		path, usedInTotal string
		wantPanic         any
	}{{"/whole", "0.03", nil}, {"/hang-up", "0.06", http.ErrAbortHandler}, {"/crash", "0.09", http.ErrAbortHandler}, {"/error", "0.09", nil}} {
		req, _ := http.NewRequest("GET", front.URL+test.path, nil)
		req.Header.Set("Authorization", authorization)
		res, err := front.Client().Do(req)
		must(t, err)
		_, err = io.ReadFull(res.Body, make([]byte, len(answer)))
		must(t, err)
		if test.path == "/hang-up" {
			res.Body.Close()
		}
		if got := <-panics; got != test.wantPanic {
			t.Errorf("%s: got the panic %v, want %v", test.path, got, test.wantPanic)
		}
		res.Body.Close()
		s.wantFunds(test.usedInTotal, "0.00")
	}
}

func TestCloseChargesOnce(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		s.order.ID = ""
		for _, test := range []struct {
			before      func(*service.Sale)
			usedInTotal string
		}{
			{func(sale *service.Sale) { sale.Release() }, "0.00"},
			{func(sale *service.Sale) { sale.Release(); sale.Add(tokens(1)) }, "0.00"},
			{func(sale *service.Sale) { sale.Close() }, "0.01"},
			{func(sale *service.Sale) { sale.Finish(t.Context(), tokens(10)) }, "0.11"},
			{func(sale *service.Sale) { sale.Finish(t.Context(), tokens(-1)) }, "0.12"},
			{func(sale *service.Sale) { sale.Add(tokens(199)) }, "2.12"},
		} {
			sale := s.reserve(t.Context())
			sale.Add(tokens(1))
			test.before(sale)
			must(t, sale.Close())
			s.wantFunds(test.usedInTotal, "0.00")
		}
		misspelt := s.reserve(t.Context())
		if err := misspelt.Add(service.Measures{"token": 1}); !errors.Is(err, fault.Invalid) {
			t.Errorf("adding a misspelt measure: got %v, want it invalid", err)
		}
		if err := misspelt.Close(); !errors.Is(err, fault.Invalid) {
			t.Errorf("a misspelt measure: got %v, want it invalid", err)
		}
		s.wantFunds("2.12", "0.00")
	})
}

func TestCloseChargesBesideAnInvalidMeasure(t *testing.T) {
	for _, parts := range [][]service.Measures{
		{tokens(5), {"bytes": 3}},
		{{"": 1, "bytes": 3, "tokens": 5}},
		{tokens(2), tokens(-9), tokens(3)},
		{tokens(5), tokens(math.MaxInt64)},
	} {
		withShop(t, func(t *testing.T, s *shop) {
			sale := s.reserve(t.Context())
			for _, part := range parts {
				sale.Add(part)
			}
			if err := sale.Close(); !errors.Is(err, fault.Invalid) {
				t.Errorf("%v: got %v, want it invalid", parts, err)
			}
			s.wantFunds("0.05", "0.00")
		})
	}
}

// The tests of sessions run in virtual time. Five minutes cost 0.30 USD.

func TestSessionLastsUntilTheMoneyRunsOut(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		notebook := s.Service("/resource/notebook", "seconds", "0.001 USD")
		must(t, session(t.Context(), notebook, s.order.Authorization, func(context.Context) { time.Sleep(405 * time.Second) }))
		s.wantFunds("0.40", "0.00")

		start, stopped := time.Now(), make(chan time.Time)
		err := session(t.Context(), notebook, s.order.Authorization, func(ctx context.Context) {
			<-ctx.Done()
			stopped <- time.Now()
		})
		wantStatus(t, "the end of the session", err, http.StatusPaymentRequired)
		if lasted := (<-stopped).Sub(start).Round(time.Minute); lasted != 160*time.Minute {
			t.Errorf("the work lasted %s, want 2h40m", lasted)
		}
		s.wantFunds("10.00", "0.00")
	})
}

func TestSessionLosesOnePeriodInACrash(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		s.Service("/resource/notebook", "seconds", "0.001 USD")
		replica := s.DialConfig(s.Config())
		_ = session(t.Context(), service.New(replica, "/resource/notebook"), s.order.Authorization, func(context.Context) {
			time.Sleep(12 * time.Minute)
			replica.Close()
		})
		s.wantFunds("0.60", "0.30")
		time.Sleep(9 * time.Minute)
		s.wantFunds("0.60", "0.00")
	})
}
