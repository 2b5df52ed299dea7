package drive

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"acquired/proto/fault"
)

func TestOnlyTemporaryRefusalsAreRetried(t *testing.T) {
	for _, test := range []struct {
		status int
		body   string
		want   fault.Kind
	}{
		{http.StatusTooManyRequests, `{"title":"exhausted","detail":"the disk of store local is full"}`, fault.Exhausted},
		{http.StatusInsufficientStorage, "<Error><Message>full</Message></Error>", fault.Exhausted},
		{http.StatusTooManyRequests, "<Error><Message>slow down</Message></Error>", fault.Unavailable},
		{http.StatusBadGateway, "", fault.Unavailable},
	} {
		err := refusal(httptest.NewRequest(http.MethodPut, "/", nil), &http.Response{StatusCode: test.status}, []byte(test.body))
		if !errors.Is(err, test.want) {
			t.Errorf("%d %s: got %v (%s), want %s", test.status, test.body, err, fault.KindOf(err), test.want)
		}
	}
}
