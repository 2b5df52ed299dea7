// Llm is a paid service: it charges its user's project for each word of a prompt.
package main

import (
	"bytes"
	"context"
	"flag"
	"io"
	"log"
	"net/http"
	"time"

	"acquired/client"
	"acquired/client/service"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "address to serve")
	flag.Parse()
	c, err := client.Open(context.Background(), "") // uses $ACQUIRED_CONTEXT
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(*listen, handler(service.New(c, "/resource/llm"))))
}

func handler(llm *service.Service) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		sale, err := llm.Reserve(r.Context(), service.Order{
			ID:            r.Header.Get("Idempotency-Key"),
			Authorization: r.Header.Get("Authorization"),
			Project:       r.URL.Query().Get("project"),
			Action:        "llm/Infer",
			AtMost:        service.Measures{"tokens": 4096},
			For:           10 * time.Minute,
		})
		if err != nil {
			service.Refuse(w, err) // 400, 401, 402, 403, 409 or 503
			return
		}
		defer sale.Close() // does nothing after Finish

		answer, tokens := infer(r.Context(), sale.User, r.Body)

		paid, err := sale.Finish(r.Context(), service.Measures{"tokens": tokens})
		if err != nil {
			service.Refuse(w, err)
			return
		}
		w.Header().Set("Receipt", paid.ID)
		w.Write(answer)
	}
}

// infer stands in for your work. It repeats the first 4096 bytes of the prompt in capitals.
func infer(_ context.Context, user string, prompt io.Reader) (answer []byte, tokens int64) {
	text, _ := io.ReadAll(io.LimitReader(prompt, 4096))
	return []byte(user + " said " + string(bytes.ToUpper(text)) + "\n"), int64(len(bytes.Fields(text)))
}
