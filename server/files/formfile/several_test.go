package formfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"mime/multipart"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
)

// storeAll uploads files, without the last cut bytes of the body, and returns those that arrived whole.
func storeAll(contents []string, limit int64, cut int, tooLarge error) (stored []string, outcome Outcome, err error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for i, content := range contents {
		part, _ := form.CreateFormFile("file", fmt.Sprint("f", i)) // a buffer cannot fail
		_, _ = io.WriteString(part, content)
	}
	_ = form.Close()
	r := httptest.NewRequest("POST", "/", io.LimitReader(&body, int64(body.Len()-cut)))
	r.ContentLength = int64(body.Len())
	r.Header.Set("Content-Type", form.FormDataContentType())
	reserved := 0
	reserve := func() Buffer {
		reserved++
		return Buffer{Limit: limit, TooLarge: tooLarge, Release: sync.OnceFunc(func() { reserved-- })}
	}
	outcome, err = Each(r, reserve, func(_ string, size int64, content io.Reader) error {
		got := make([]byte, size)
		_, err := io.ReadFull(content, got)
		if err == nil {
			stored = append(stored, string(got))
		}
		return err
	})
	if reserved != 0 {
		err = fmt.Errorf("%d buffers were not released", reserved)
	}
	return stored, outcome, err
}

func TestEachStoresAllFilesThatAreNotTooLarge(t *testing.T) {
	t.Parallel()
	random, tooLarge := rand.New(rand.NewPCG(1, 1)), errors.New("too large")
	for range 1000 {
		limit := []int{0, 10, 5000}[random.IntN(3)]
		contents := make([]string, 1+random.IntN(4))
		for i := range contents {
			size := []int{0, limit / 2, limit, limit, limit + 1, 3*limit + 7}[random.IntN(6)]
			contents[i] = strings.Repeat(fmt.Sprint(i, "\r\n--"), size)[:size]
		}
		var want []string
		var wantOutcome Outcome
		for i, content := range contents {
			name := fmt.Sprint("f", i)
			if len(content) > limit && len(contents) > 1 {
				wantOutcome.Refused = append(wantOutcome.Refused, Refusal{name, tooLarge})
				continue
			}
			want, wantOutcome.Stored = append(want, content), append(wantOutcome.Stored, name)
		}
		got, outcome, err := storeAll(contents, int64(limit), 0, tooLarge)
		if !slices.Equal(got, want) || !reflect.DeepEqual(outcome, wantOutcome) || err != nil {
			t.Fatalf("%.20q with limit %d: got %.20q, %v, %v; want %.20q, %v", contents, limit, got, outcome, err, want, wantOutcome)
		}
	}
}

func TestEachStoresNoPartOfAFile(t *testing.T) {
	t.Parallel()
	contents := []string{"first", strings.Repeat("second", 50)}
	for cut := 70; cut < 300; cut++ { // the closing boundary has 68 bytes
		if got, _, err := storeAll(contents, 1000, cut, nil); err == nil || !slices.Equal(got, contents[:1]) {
			t.Fatalf("without %d bytes: got %q, %v, want the first file and an error", cut, got, err)
		}
	}
	if got, _, err := storeAll(make([]string, MaxFiles+1), 10, 0, nil); err == nil || len(got) != MaxFiles {
		t.Errorf("got %d files and %v, want %d and an error", len(got), err, MaxFiles)
	}
}
