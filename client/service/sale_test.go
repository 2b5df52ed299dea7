package service_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"acquired/client"
	"acquired/client/service"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// shop is a service with one user, whose project has 10.00 USD. The order reserves 1.00 USD.
type shop struct {
	*servertest.Centre
	t     *testing.T
	llm   *service.Service
	order service.Order
}

func withShop(t *testing.T, test func(*testing.T, *shop)) {
	synctest.Test(t, func(t *testing.T) {
		s := &shop{Centre: servertest.StartCentre(t), t: t}
		s.llm = s.Service("/resource/llm", "tokens", "0.01 USD")
		s.order = service.Order{ID: "order", Authorization: s.Member("bo", "lab", "10.00 USD"), Action: "llm/Infer", AtMost: tokens(100)}
		test(t, s)
	})
}

func tokens(n int64) service.Measures { return service.Measures{"tokens": n} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *shop) reserve(ctx context.Context) *service.Sale {
	s.t.Helper()
	sale, err := s.llm.Reserve(ctx, s.order)
	must(s.t, err)
	return sale
}

func (s *shop) wantFunds(used, reserved string) {
	s.t.Helper()
	list, err := s.Operator().Allocation.List(s.t.Context(), &pb.ListAllocationsRequest{Project: "/project/lab"})
	must(s.t, err)
	got := list.Allocations[0]
	if got.Used != used || got.Reserved != reserved {
		s.t.Errorf("got %s used and %s reserved, want %s and %s", got.Used, got.Reserved, used, reserved)
	}
}

func wantStatus(t *testing.T, what string, err error, want int) {
	t.Helper()
	if err == nil {
		t.Errorf("%s: got no error, want status %d", what, want)
		return
	}
	w := httptest.NewRecorder()
	service.Refuse(w, err)
	wantBody := err.Error() + "\n"
	if want == http.StatusServiceUnavailable {
		wantBody = "the service is unavailable: try again later\n"
	}
	if w.Code != want || w.Body.String() != wantBody {
		t.Errorf("%s: got %d %q for %v, want %d %q", what, w.Code, w.Body, err, want, wantBody)
	}
}

func TestUserHangsUp(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		s.order.ID = ""
		ctx, hangUp := context.WithCancel(t.Context())
		first, second := client.WithRequestID(ctx, "first"), client.WithRequestID(ctx, "second")
		finished, released := s.reserve(first), s.reserve(second)
		hangUp()
		_, err := finished.Finish(first, tokens(7))
		must(t, err)
		s.wantFunds("0.07", "1.00")
		must(t, released.Release())
		s.wantFunds("0.07", "0.00")
	})
}

func TestDuplicatesGetOneAnswer(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		var sales []*service.Sale
		for range 10 {
			sales = append(sales, s.reserve(t.Context()))
		}
		must(t, s.reserve(t.Context()).Release())
		s.wantFunds("0.00", "1.00")

		var answers atomic.Int32
		var requests sync.WaitGroup
		for _, sale := range sales {
			requests.Go(func() {
				_, err := sale.Finish(t.Context(), tokens(7))
				if err == nil {
					answers.Add(1)
					return
				}
				wantStatus(t, "duplicate", err, http.StatusConflict)
			})
		}
		requests.Wait()
		if answers.Load() != 1 {
			t.Errorf("got %d answers, want 1", answers.Load())
		}
		s.wantFunds("0.07", "0.00")
	})
}

func TestEndedSaleIsAConflict(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		s.order.For = 900 * time.Millisecond
		for state, end := range map[string]func(*service.Sale){
			"finished": func(sale *service.Sale) { sale.Finish(t.Context(), tokens(0)) },
			"released": func(sale *service.Sale) { sale.Release() },
			"expired":  func(*service.Sale) { time.Sleep(2 * time.Second) },
		} {
			s.order.ID = state
			end(s.reserve(t.Context()))
			_, err := s.llm.Reserve(t.Context(), s.order)
			wantStatus(t, state, err, http.StatusConflict)
		}
	})
}

func TestFinishAfterLostAnswers(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		var isLosing atomic.Bool
		lose := func(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
			err := invoke(ctx, method, req, res, conn, options...)
			if isLosing.Load() {
				return status.Error(codes.Unavailable, "the answer was lost")
			}
			return err
		}
		config := s.Config()
		config.Timeout, config.DialOptions = time.Second, []grpc.DialOption{grpc.WithChainUnaryInterceptor(lose)}
		s.llm = service.New(s.DialConfig(config), "/resource/llm")
		sale := s.reserve(t.Context())

		isLosing.Store(true)
		_, err := sale.Finish(t.Context(), tokens(7))
		wantStatus(t, "lost answer", err, http.StatusServiceUnavailable)
		s.wantFunds("0.07", "0.00")
		must(t, sale.Release())

		isLosing.Store(false)
		_, err = sale.Finish(t.Context(), tokens(7))
		must(t, err)
		s.wantFunds("0.07", "0.00")
	})
}

func TestRefusedFinishCanBeReleased(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		sale := s.reserve(t.Context())
		for name, used := range map[string]service.Measures{"none": nil, "negative": tokens(-1), "misspelt": {"token": 1}} {
			_, err := sale.Finish(t.Context(), used)
			wantStatus(t, name, err, http.StatusServiceUnavailable)
		}
		s.wantFunds("0.00", "1.00")
		must(t, sale.Release())
		s.wantFunds("0.00", "0.00")
	})
}

func TestRefusedOrders(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		unfunded, token := s.Member("cy", "empty", "0.00 USD"), "Bearer "+s.Credential("/user/bo").Token
		capped := s.Member("di", "lab", "")
		_, err := s.Operator().Usage.SetMemberCap(t.Context(), &pb.SetMemberCapRequest{Project: "/project/lab", Member: "/user/di", Amount: "0.99"})
		must(t, err)
		s.reserve(t.Context())
		for _, test := range []struct {
			name   string
			change func(*service.Order)
			want   int
		}{
			{"no project", func(o *service.Order) { o.Authorization = token }, 400},
			{"malformed project", func(o *service.Order) { o.Project = "a//b" }, 400},
			{"binary project", func(o *service.Order) { o.Project = "\xff" }, 400},
			{"long id", func(o *service.Order) { o.ID = strings.Repeat("x", 256) }, 400},
			{"binary id", func(o *service.Order) { o.ID = "\xff" }, 400},
			{"no credential", func(o *service.Order) { o.Authorization = "" }, 401},
			{"wrong secret", func(o *service.Order) { o.Authorization += "x" }, 401},
			{"binary credential", func(o *service.Order) { o.Authorization += "\xff" }, 401},
			{"too expensive", func(o *service.Order) { o.AtMost = tokens(901) }, 402},
			{"no funds", func(o *service.Order) { o.Authorization = unfunded }, 402},
			{"cap", func(o *service.Order) { o.Authorization = capped }, 402},
			{"other project", func(o *service.Order) { o.Authorization, o.Project = token, "empty" }, 403},
			{"unknown project", func(o *service.Order) { o.Authorization, o.Project = token, "none" }, 403},
			{"other action", func(o *service.Order) { o.Action = "vm/Start" }, 403},
			{"reused id", func(o *service.Order) { o.ID, o.AtMost = "order", tokens(1) }, 409},
			{"unknown plan", func(o *service.Order) { o.Plan = "gold" }, 503},
			{"no maximum", func(o *service.Order) { o.AtMost = nil }, 503},
			{"negative time", func(o *service.Order) { o.For = -time.Millisecond }, 503},
		} {
			order := s.order
			order.ID = "new"
			test.change(&order)
			_, err := s.llm.Reserve(t.Context(), order)
			wantStatus(t, test.name, err, test.want)
		}
		s.wantFunds("0.00", "1.00")
	})
}

func TestAUserWithoutViewIsForbidden(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		_, err := s.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/resource/llm", Operations: []string{"View"}, To: []string{"/user/bo"}})
		must(t, err)
		_, err = s.llm.Authenticate(t.Context(), s.order.Authorization)
		wantStatus(t, "Authenticate", err, http.StatusForbidden)
		_, err = s.llm.Reserve(t.Context(), s.order)
		wantStatus(t, "Reserve", err, http.StatusForbidden)
	})
}

func TestServicesOwnFaultsAreHidden(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		s.Principal("/workload/other")
		for name, broken := range map[string]*service.Service{
			"no login":      service.New(s.DialConfig(s.Config().Stranger()), "/resource/llm"),
			"no permission": service.New(s.As("/workload/other"), "/resource/llm"),
			"no resource":   service.New(s.As("/workload/llm"), "/resource/none"),
		} {
			_, err := broken.Reserve(t.Context(), s.order)
			wantStatus(t, "Reserve with "+name, err, http.StatusServiceUnavailable)
			_, err = broken.Authenticate(t.Context(), "Bearer wrong")
			wantStatus(t, "Authenticate with "+name, err, http.StatusServiceUnavailable)
		}
		wantStatus(t, "other error", errors.New("internal detail"), http.StatusServiceUnavailable)
	})
}

func TestReceiptIsSigned(t *testing.T) {
	withShop(t, func(t *testing.T, s *shop) {
		sale := s.reserve(t.Context())
		if _, err := s.llm.Receipt(t.Context(), sale.ID); !errors.Is(err, fault.Conflict) {
			t.Errorf("receipt of an open sale: got %v, want a conflict", err)
		}
		_, err := sale.Finish(t.Context(), tokens(7))
		must(t, err)
		_, err = s.As("/user/bo").Usage.Receipt(t.Context(), &pb.UsageReceiptRequest{Id: sale.ID}) // the user asks first
		must(t, err)
		signed, err := s.llm.Receipt(t.Context(), sale.ID)
		must(t, err)
		keys, err := s.Operator().Ledger.DocumentKeys(t.Context(), &pb.DocumentKeysRequest{})
		must(t, err)
		receipt, err := client.OpenDocument(signed, keys.Keys[0].Verifier)
		must(t, err)
		if receipt.Value("sale") != sale.ID {
			t.Errorf("got the receipt\n%swant that of %s", receipt.Text, sale.ID)
		}
	})
}
