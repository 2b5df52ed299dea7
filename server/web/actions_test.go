package web

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// TestActionsMatchTheAPI: every input is a field that forms can parse, and every placeholder is an input.
func TestActionsMatchTheAPI(t *testing.T) {
	t.Parallel()
	for name, a := range actions {
		given, request := url.Values{}, a.newRequest()
		for _, in := range a.inputs {
			text := "1"
			if strings.HasSuffix(in.field, timeSuffix) {
				text = "2030-01-01"
			}
			if err := in.set(request, text); err != nil || given.Has(in.name()) {
				t.Errorf("%s: %s is unusable or repeated: %v", name, in.name(), err)
			}
			given.Set(in.name(), text)
		}
		f, err := newForm(name, given)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if texts := f.Title + f.Warning + f.values.fill(f.done); strings.Contains(texts, "{") {
			t.Errorf("%s has an unknown placeholder: %s", name, texts)
		}
	}
}

func TestUploadHasOneFile(t *testing.T) {
	t.Parallel()
	for _, contents := range [][]string{{""}, {"a\r\n\r\n--"}, {strings.Repeat("x", 10_000)}, {"one", "two"}} {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		for _, content := range contents {
			part, _ := form.CreateFormFile("file", "a.txt")
			_, _ = io.WriteString(part, content)
		}
		_ = form.Close()
		r := httptest.NewRequest("POST", uploadPath, &body)
		r.Header.Set("Content-Type", form.FormDataContentType())
		_, size, content, err := onlyFile(r)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(io.LimitReader(content, size))
		if one := len(contents) == 1; one != (err == nil) || one && string(got) != contents[0] {
			t.Errorf("%.20q is read as %.20q, %v", contents, got, err)
		}
	}
}

func TestAxis(t *testing.T) {
	t.Parallel()
	for largest, want := range map[float64]string{0: "0 0.5 1.0", 0.031: "0 0.02 0.04", 1: "0 0.5 1.0", 2: "0 1 2", 1200: "0 1000 2000", 81: "0 50 100"} {
		ticks := axisFor(largest).Ticks
		if got := strings.Join(ticks[:], " "); got != want {
			t.Errorf("the axis for %v is %s, want %s", largest, got, want)
		}
	}
}
