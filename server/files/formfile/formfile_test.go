package formfile

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUploadHasOneFile(t *testing.T) {
	t.Parallel()
	for _, contents := range [][]string{{""}, {"a\r\n\r\n--"}, {strings.Repeat("x", 10_000)}, {"one", "two"}} {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		for _, content := range contents {
			part, _ := form.CreateFormFile("file", "e\u0301.txt")
			_, _ = io.WriteString(part, content)
		}
		_ = form.Close()
		r := httptest.NewRequest("POST", "/", &body)
		r.Header.Set("Content-Type", form.FormDataContentType())
		name, size, content, err := Open(r)
		if err != nil || name != "\u00e9.txt" {
			t.Fatalf("got the name %+q, %v, want it in NFC", name, err)
		}
		got, err := io.ReadAll(io.LimitReader(content, size))
		if one := len(contents) == 1; one != (err == nil) || one && string(got) != contents[0] {
			t.Errorf("%.20q is read as %.20q, %v", contents, got, err)
		}
	}
}
