package notifyapi

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func checkWebhook(req *pb.PutWebhookRequest) error {
	u, err := url.Parse(req.Url)
	if err != nil || len(req.Url) > maxSetting || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return fault.Invalid.New("a webhook's URL must begin with https:// or http://, contain no user name or password, and be at most %d bytes long", maxSetting)
	}
	_, err = tlsConfig(req.Ca)
	return err
}

// webhookSender posts messages in the format of Standard Webhooks.
type webhookSender struct {
	url    string
	secret []byte
	client *http.Client
}

func (a *api) webhookSenderFor(v *command.ReadView, d *notify.Destination) (*webhookSender, error) {
	secret, err := a.webhookSecret(v, d)
	if err != nil {
		return nil, err
	}
	config, err := tlsConfig(d.CA)
	if err != nil {
		return nil, err
	}
	return &webhookSender{url: d.Address, secret: secret, client: &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config},
		Timeout:       sendTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

func (s *webhookSender) close() { s.client.CloseIdleConnections() }

type payload struct {
	Type      notify.Type `json:"type"`
	Timestamp time.Time   `json:"timestamp"`
	Data      payloadData `json:"data"`
}

type payloadData struct {
	Subject    string            `json:"subject"`
	About      path.Path         `json:"about,omitempty"`
	Recipients []path.Path       `json:"recipients,omitempty"`
	Details    map[string]string `json:"details"`
	Summary    []string          `json:"summary,omitempty"`
}

func webhookBody(m *outgoing) ([]byte, error) {
	data := payloadData{Subject: m.event.Subject, About: m.event.About, Recipients: m.event.To, Details: map[string]string{}, Summary: m.summary}
	for _, detail := range m.event.Details {
		if detail.Value != "" {
			data.Details[detail.Key] = detail.Value
		}
	}
	return json.Marshal(payload{Type: m.event.Type, Timestamp: m.time.UTC(), Data: data})
}

func (s *webhookSender) send(ctx context.Context, m *outgoing) error {
	body, err := webhookBody(m)
	if err != nil {
		return err
	}
	return s.post(ctx, m.id, body)
}

// post signs a body, and sends it.
func (s *webhookSender) post(ctx context.Context, id string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, s.secret)
	fmt.Fprintf(mac, "%s.%s.%s", id, timestamp, body)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "acquired")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	req.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))

	res, err := s.client.Do(req)
	if err != nil {
		return errors.Unwrap(err) // without the URL, which may hold a token
	}
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, 64<<10) // lets the connection be reused
	if res.StatusCode/100 == 2 {
		return nil
	}
	err = fmt.Errorf("the webhook returned %s", res.Status)
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return &messageError{error: err} // not permanent: receivers also return 400 until they have the secret
	}
	return err
}
