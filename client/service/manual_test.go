package service_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"acquired/client/service"
)

// This file has the patterns of docs/connect/paid-service.md.

func gateway(llm *service.Service, model *url.URL) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		sale, err := llm.Reserve(r.Context(), service.Order{
			Authorization: r.Header.Get("Authorization"),
			AtMost:        service.Measures{"tokens": 4096},
		})
		if err != nil {
			service.Refuse(w, err)
			return
		}
		defer sale.Close() // charges for what Add has counted

		proxy := httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) {
				r.SetURL(model)
				r.Out.Header.Del("Authorization")
				r.Out.Header.Del("Accept-Encoding") // compressed lines could not be counted
			},
			ModifyResponse: func(res *http.Response) error {
				if res.StatusCode == http.StatusOK {
					res.Header.Set("Receipt", sale.ID)
					res.Body = meteredBody{res.Body, sale}
				}
				return nil
			},
		}
		proxy.ServeHTTP(w, r)
	}
}

// meteredBody counts each line as a token.
type meteredBody struct {
	io.ReadCloser
	sale *service.Sale
}

func (b meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	lines := bytes.Count(p[:n], []byte("\n"))
	if err := b.sale.Add(service.Measures{"tokens": int64(lines)}); err != nil {
		return 0, err
	}
	return n, err
}

// session runs work until it returns, ctx ends, or the next five minutes cannot be paid.
func session(ctx context.Context, notebook *service.Service, authorization string, work func(context.Context)) error {
	order := service.Order{Authorization: authorization, AtMost: service.Measures{"seconds": 300}, For: 10 * time.Minute}
	sale, err := notebook.Reserve(ctx, order)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		defer stop()
		work(running)
	}()
	for {
		start := time.Now()
		select {
		case <-time.After(300 * time.Second):
		case <-running.Done():
		}
		sale.Add(service.Measures{"seconds": int64(time.Since(start).Seconds())})
		if err := sale.Close(); err != nil || running.Err() != nil {
			return err
		}
		sale, err = notebook.Reserve(ctx, order)
		if err != nil {
			return err
		}
	}
}
